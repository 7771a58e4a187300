package forward

import (
	"sluice/links"
	"sluice/router/credit"
	"sluice/router/internal/base/queue"
)

// A lane is a queue of messages that may go the same ways. A multicast address has one for each
// destination. Other addresses have one for each provenance:
//
//   - Messages that entered the network here may go to every destination.
//   - Those that another router has passed on go only where the shortest paths from their first
//     router lead (valid origins), so that none goes in circles.
//   - Those from an edge router do not go back to it.
//   - Those that another sluice router has sent to this one go only to receivers here.
//   - A stream that has passed the turnstile goes to no router that takes part in ordering.
//   - What a next hop has returned goes to none again.
//   - What workers of a shared subscription have refused goes to others first (rounds.go).
//
// Messages that wait for filters have lanes of their own (filter_backlog.go).
type lane struct {
	links.Provenance // of all deliveries in it
	queue            queue.Queue[entry]
	rank             *rank          // nil unless it is among edgeLanes
	router           *credit.Router // the sluice router that has sent them here by name; nil for others
	source           *source        // the metered link that they have come on; nil for others
	count            int32          // messages
	streams          uint16         // stream entries
	flags            laneFlags
	round            links.Round // of all deliveries in it
}

type laneFlags uint8

const (
	laneStuck   laneFlags = 1 << iota // no destination takes the next one in this round of matching
	laneRelayed                       // a sluice router sends the deliveries by next hops
)

func (l *lane) stuck() bool   { return l.flags&laneStuck != 0 }
func (l *lane) relayed() bool { return l.flags&laneRelayed != 0 }

// travels tells whether the deliveries may be sent to another router by name: they
// belong to this one, if no sluice router before it has them.
func (l *lane) travels() bool { return !l.Here && !l.relayed() }

// may tells whether what is in the lane may go to s.
func (l *lane) may(s *Destination) bool { return l.reaches(s) && l.selected(s) }

// reaches is may without regard to filters.
func (l *lane) reaches(s *Destination) bool {
	switch {
	case l.Ordered && s.Relays():
		return false
	case !s.far():
	case l.Here, s.partner != nil && l.relayed(), s.partner == nil && l.HopReturned, !s.where.takes(l.Origin):
		return false
	}
	return l.Side == nil || l.Side != s.side
}

// len is the number of messages. L may be nil.
func (l *lane) len() int {
	if l == nil {
		return 0
	}
	return int(l.count)
}

// ahead tells whether something waits that goes before a delivery of priority p. L may be nil.
func (l *lane) ahead(p uint8) bool { return l.len() > 0 && l.priority() >= p }

// priority is the highest of those that wait.
func (l *lane) priority() uint8 { return l.queue.Priority() }

// isRequest tells whether the lane stands for messages that still wait at its source.
func (l *lane) isRequest() bool { return l.source != nil && l == &l.source.request }

// urgency is the priority with which the lane competes.
func (l *lane) urgency() uint8 {
	if l.isRequest() {
		return l.source.Priority
	}
	return l.priority()
}

// head is the delivery that has waited longest at the highest priority; nil if none
// waits.
func (l *lane) head() *links.Delivery {
	if l.count == 0 {
		return nil
	}
	return l.queue.Peek().d
}

// deliveries goes through what waits.
func (l *lane) deliveries(yield func(*links.Delivery) bool) {
	for entries := range l.queue.Levels() {
		for i := range entries {
			if !yield(entries[i].d) {
				return
			}
		}
	}
}

// park copies what waits out of the memory that it was read into. What has been copied is at the
// front of each priority.
func (l *lane) park() {
	for entries := range l.queue.Levels() {
		for i := len(entries) - 1; i >= 0 && entries[i].kind == ownedEntry && !entries[i].d.IsCompact(); i-- {
			entries[i].d.Compact()
		}
	}
}
