package forward

import "sluice/links"

// A Backlog is what one destination has not finished.
type Backlog struct {
	Link      *links.Sender // nil for receivers behind other routers
	Routers   []string      // that have those; read-only
	Waiting   int           // messages that it has no credit or room for, here or at other routers
	Unsettled int
	Done      uint32 // counts finished messages, as a serial number
	Topic     string // of a message that waits for a subscription, if that is known
}

// Backlogs returns those that are not empty. Receivers that are being skipped hold up nobody, and are left out.
func (a *Address) Backlogs() (list []Backlog) {
	la := a.lock()
	defer la.mu.Unlock()
	if la.subscriber().isSkipped() {
		return nil
	}
	for _, s := range la.dests.list {
		if b := s.backlog(); b.Waiting+b.Unsettled > 0 && !s.lag.isSkipped() {
			list = append(list, b)
		}
	}
	return list
}

func (s *Destination) backlog() Backlog {
	a, next := s.address.held(), s.queue
	b := Backlog{Link: s.Link(), Waiting: s.queue.len(), Unsettled: int(int32(s.Load())), Done: s.Done()}
	if !a.multicasts() { // workers share one backlog
		b.Waiting = int(a.waits.count)
		for _, q := range a.waits.others {
			b.Waiting -= q.len() - q.offered()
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

// FanOut returns the other addresses that get messages of this one: subscriptions, and the targets of bindings.
func (a *Address) FanOut() []*Address {
	if !a.resolves() {
		return nil
	}
	return a.feeds("")
}
