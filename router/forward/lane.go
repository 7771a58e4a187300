package forward

import (
	"slices"
	"sync"

	"sluice/links"
	"sluice/router/credit"
)

// A lane holds deliveries that wait and may go the same ways. Messages that
// entered the network here may go to every destination; those that another
// router has passed on only where the shortest paths from their first router
// lead (valid origins), so that none goes in circles; those from an edge router
// not back to it; and those that another sluice router has sent to this one only to
// receivers here. What a next hop has returned goes to none again.
type lane struct {
	links.Provenance                // of all deliveries in it
	queues           *queues        // nil while nothing waits
	entry            *credit.Router // the sluice router at which they entered the network; nil for others
	router           *credit.Router // the same, if it has sent them here by name
	source           *source        // the metered link that they have come on; nil for others
	count            int32          // messages
	stuck            bool           // no destination takes the next one now
}

// queues are the deliveries of a lane by priority.
type queues [10][]*links.Delivery

// fewWait is how many deliveries a queue has room for that is used again.
const fewWait = 16

// queuesPool has queues in which nothing waits: most lanes are empty most of the time.
var queuesPool = sync.Pool{New: func() any { return new(queues) }}

// relayed tells whether a sluice router sends the deliveries by next hops.
func (l *lane) relayed() bool { return l.entry != nil && !l.Here }

// travels tells whether the deliveries may be sent to another router by name: they
// belong to this one, if no sluice router before it has them.
func (l *lane) travels() bool { return !l.Here && !l.relayed() }

// may tells whether what is in the lane may go to s.
func (l *lane) may(s *Destination) bool { return l.reaches(s) && l.selected(s) }

// reaches is may without regard to filters.
func (l *lane) reaches(s *Destination) bool {
	switch {
	case !s.far():
	case l.Here, s.partner != nil && l.relayed(), s.partner == nil && l.HopReturned, !s.where.takes(l.Origin):
		return false
	}
	return l.Side == nil || l.Side != s.side
}

// counts counts n messages more, or fewer. It stands behind each change.
func (l *lane) counts(n int) {
	if l.count += int32(n); l.count > 0 {
		return
	}
	for p, w := range l.queues {
		if cap(w) > fewWait {
			l.queues[p] = nil
		}
	}
	queuesPool.Put(l.queues)
	l.queues = nil
}

// of returns the queue of a priority.
func (l *lane) of(p uint8) *[]*links.Delivery {
	if l.queues == nil {
		l.queues = queuesPool.Get().(*queues)
	}
	return &l.queues[p]
}

// ahead tells whether something waits that goes before a delivery of priority p.
func (l *lane) ahead(p uint8) bool { return l.count > 0 && l.priority() >= p }

// priority is the highest of those that wait.
func (l *lane) priority() uint8 {
	if l.count == 0 {
		return 0
	}
	q := len(l.queues) - 1
	for q > 0 && len(l.queues[q]) == 0 {
		q--
	}
	return uint8(q)
}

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
	return l.queues[l.priority()][0]
}

// next takes the head.
func (l *lane) next() *links.Delivery {
	d := l.shift()
	l.counts(-d.Left())
	return d
}

// shift takes the head out, and leaves the count as it is.
func (l *lane) shift() *links.Delivery {
	w := l.of(l.priority())
	d := (*w)[0]
	(*w)[0] = nil
	if len(*w) == 1 {
		*w = (*w)[:0]
	} else {
		*w = (*w)[1:]
	}
	return d
}

func (l *lane) putLast(d *links.Delivery) {
	w := l.of(d.Priority)
	*w = append(*w, d)
	l.counts(d.Left())
}

// putBack puts what had been taken out back among the others of priority p, by its
// age. What comes back together is in order, and nearly always older than what
// waits.
func (l *lane) putBack(p uint8, back []*links.Delivery) {
	w := l.of(p)
	l.counts(links.Messages(back))
	for len(back) > 0 {
		at, _ := slices.BinarySearchFunc(*w, back[0], compareAge)
		n := len(back)
		for at < len(*w) && compareAge(back[n-1], (*w)[at]) > 0 {
			n--
		}
		n = max(n, 1)
		*w = slices.Insert(*w, at, back[:n]...)
		back = back[n:]
	}
}

func compareAge(a, b *links.Delivery) int {
	switch {
	case a.Before(b):
		return -1
	case b.Before(a):
		return 1
	}
	return 0
}

// park copies what waits out of the memory that it was read into.
func (l *lane) park() {
	if l.count == 0 {
		return
	}
	for _, w := range l.queues {
		for i := len(w) - 1; i >= 0 && !w[i].IsCompact(); i-- {
			w[i].Compact()
		}
	}
}

// withdraw takes d out, which is among the last.
func (l *lane) withdraw(d *links.Delivery) bool {
	if l.count == 0 {
		return false
	}
	w := l.of(d.Priority)
	i := len(*w) - 1
	for i >= 0 && (*w)[i] != d {
		i--
	}
	if i < 0 {
		return false
	}
	*w = slices.Delete(*w, i, i+1)
	l.counts(-1)
	return true
}

// takeOut takes out the deliveries that are meant.
func (l *lane) takeOut(meant func(*links.Delivery) bool) (out []*links.Delivery) {
	if l.count == 0 {
		return nil
	}
	for p, w := range l.queues {
		l.queues[p] = slices.DeleteFunc(w, func(d *links.Delivery) bool {
			if !meant(d) {
				return false
			}
			out = append(out, d)
			return true
		})
	}
	if len(out) > 0 {
		l.counts(-links.Messages(out))
	}
	return out
}
