package forward

import "sluice/links"

// This file takes snapshots of the unfinished work of each destination, from which the router finds slow subscribers and
// stalled receivers.

// A Backlog is a snapshot of the messages that one destination has not finished.
type Backlog struct {
	Link      *links.Sender // the outgoing link; nil for receivers behind other routers
	Routers   []string      // the IDs of the routers that have those receivers; read-only
	Waiting   int           // messages for which the destination has no credit or room, here or at other routers
	Unsettled int           // messages that are bound to the destination and have no outcome
	Done      uint32        // messages that have had an outcome or have come back, as a serial number
	Topic     string        // the topic of a message that waits for a subscription, if known
}

// Backlogs returns the backlogs of the destinations that have waiting or unsettled messages. Receivers that are being
// skipped as too slow are left out, since they delay no sender. It takes the lock of the address.
func (a *Address) Backlogs() (list []Backlog) {
	la := a.lock()
	defer la.release()
	if la.subscriber().isSkipped() {
		return nil
	}
	for _, dest := range la.dests.list {
		if b := dest.backlog(); b.Waiting+b.Unsettled > 0 && !dest.lag.isSkipped() {
			list = append(list, b)
		}
	}
	return list
}

// backlog returns the snapshot for s. The caller holds the lock of the address.
func (s *Destination) backlog() Backlog {
	a := s.address.held()
	next := s.queue
	b := Backlog{Link: s.Link(), Waiting: s.queue.len(), Unsettled: int(int32(s.Load())), Done: s.Done()}
	if !a.multicasts() { // competing receivers share one backlog
		b.Waiting = int(a.waits.count)
		for _, q := range a.waits.others {
			b.Waiting -= q.len() - q.offered()
		}
		for line := range a.groups.queues {
			b.Waiting -= line.len()
		}
		if c := a.claims(); c != nil {
			b.Waiting -= c.line.len()
		}
		for next = range a.queues {
			break
		}
	}
	switch {
	case s.isRemote() && len(s.where.Routers) > 0:
		b.Routers = s.where.Routers
	case s.isRemote():
		b.Routers = []string{s.Hop().ID}
	case s.credit() <= 0:
		b.Waiting += a.remote.wanted()
	}
	if next.len() > 0 && a.subscriber() != nil && next.head().Complete() {
		b.Topic = next.head().Topic()
	}
	return b
}

// FanOut returns the other addresses that get the messages of a: subscriptions, and the targets of bindings.
func (a *Address) FanOut() []*Address {
	if !a.resolves() {
		return nil
	}
	return a.downstream("")
}
