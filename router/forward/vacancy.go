package forward

import (
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
)

// A vacancy keeps the place of a polling consumer between two polls, or of a client that the router has made reconnect.
// It is a destination without a link and without credit. So other routers still see a receiver here, and messages wait in
// their order, here and there. They would be released otherwise, and lost if their sender does not look at outcomes.
type vacancy struct {
	dest        *Destination // has taken over the reference of the link that left
	since       int64        // when the last poll ended
	reconnectBy int64        // until when it lasts without messages, for a client that reconnects
	alone       bool         // there is no other destination, so clients get no credit
	// overdue says that it is kept beyond maxVacancy for senders at this router. Other routers see no receiver.
	overdue bool
}

const (
	// minVacancy is how long a vacancy lasts without messages, with those that a broker can take back, and with
	// those that subscribers have got too, whose publishers must not wait for a receiver that is not there.
	minVacancy = int64(2 * time.Second)
	// reconnectTime is twice what Spring waits before it reconnects.
	reconnectTime = int64(10 * time.Second)
	// maxVacancy is how long other messages wait for the next poll.
	maxVacancy = int64(time.Minute)
)

// vacancy is nil unless a polling consumer has just left.
func (a *Address) vacancy() *vacancy {
	if a.remote == nil {
		return nil
	}
	return a.remote.vacancy
}

// keepsPlace reports whether s, which leaves, is expected back and its place can be kept.
func (a *Address) keepsPlace(s *Destination) bool {
	l := s.Link()
	switch {
	case l == nil, !a.dests.has(s):
		return false
	case l.Reconnects():
		return a.allowsVacancy(s)
	case !l.MayReturn(), !a.allowsVacancy(s):
		return false
	}
	return a.vacancy() != nil || l.Counters.Deliveries == 1 || s.Load() > 0 || a.hasBacklog() || a.remote.fedByBroker()
}

// allowsVacancy reports whether one would keep no messages from other receivers than s.
func (a *Address) allowsVacancy(s *Destination) bool {
	switch {
	case a.multicasts(), a.topic != nil, a.twin.Load() != nil, a.memory().Short():
		return false
	case a.Release, a.replies != nil: // for replies, see temporary_queue.go
		return false
	case a.Distribution == Balanced:
		return true
	}
	// The closest destination gets everything, and an edge router does not know of the others.
	return a.hooks.Beyond == nil && !slices.ContainsFunc(a.dests.list, func(o *Destination) bool { return o != s && !o.vacant() })
}

func (a *Address) hasBacklog() bool {
	return a.waits.count > 0 || a.remote.wanted() > 0 || a.retained.Load() > 0
}

func (s *Destination) vacant() bool { return s.Link() == nil && !s.isRemote() }

// keepPlace begins a vacancy for s, or renews it. It is called before s is removed.
func (a *Address) keepPlace(s *Destination, by *transport.Conn) {
	if v := a.vacancy(); v != nil {
		v.since = now(by)
		if v.overdue {
			v.overdue = false
			control{a}.announce(true)
		}
	} else {
		s.succeeded = true
		a.addVacancy(by)
	}
	if s.Link().Reconnects() {
		a.vacancy().reconnectBy = now(by) + reconnectTime
	}
}

func (a *Address) addVacancy(by *transport.Conn) {
	v := &vacancy{dest: &Destination{Outlet: new(links.Outlet), address: a, set: &a.dests, takesCredit: true}, since: now(by)}
	a.add(v.dest, by)
	a.useRemote().vacancy = v
}

// destinationsChanged has the senders ask again when the vacancy becomes the only destination, or no longer is. V may be nil.
func (v *vacancy) destinationsChanged(a *Address, by *transport.Conn) {
	if alone := len(a.dests.list) == 1; v != nil && v.alone != alone {
		v.alone = alone
		a.senders.set(a.Gate(), by)
	}
}

// onlyVacancy reports whether the address has a vacancy, and neither another destination nor subscribers. It is called under no lock.
func (a *Address) onlyVacancy() bool {
	if a.multicasts() || a.replies != nil { // they have no polling consumers
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	v := a.vacancy()
	return v != nil && v.alone && !a.implicit().hasSubscribers()
}

// sweepVacancy ends a vacancy whose consumer has not come back. It is called under no lock.
func (a *Address) sweepVacancy(at int64) {
	a.endVacancy(func(v *vacancy) bool {
		switch age := at - v.since; {
		case a.awaitsConsumer():
			return false
		case !a.allowsVacancy(v.dest):
			return true
		case age < minVacancy:
			return false
		case a.remote.fedByBroker(), a.allPublished():
			return true
		case !a.hasBacklog():
			return at >= v.reconnectBy
		default:
			return age >= maxVacancy && !v.prolong(a)
		}
	})
}

// anyWaiting reports whether a message that waits at the address meets a condition.
func (a *Address) anyWaiting(meets func(*links.Delivery) bool) bool {
	for q := range a.queues {
		for entries := range q.entries.Levels() {
			if slices.ContainsFunc(entries, func(e entry) bool { return meets(e.d) }) {
				return true
			}
		}
	}
	return false
}

// allPublished reports whether the address has subscribers, and no message waits that is older than they are.
func (a *Address) allPublished() bool {
	return a.implicit().hasSubscribers() && !a.anyWaiting(func(d *links.Delivery) bool { return !d.Forked() && !d.IsBranch() })
}

// prolong keeps the messages that would be lost if they were released, and releases the others. It returns false,
// and does nothing, if there are none to keep. Only a client's link to this address may wait so long: its credit
// bounds the messages, and it has nowhere else to send.
func (v *vacancy) prolong(a *Address) bool {
	cannotRelease := make(map[*links.Receiver]bool) // Qpid JMS ignores a release, or fails the send of a persistent message
	for r := range a.senders.all {
		if !r.Peer().Router {
			cannotRelease[r] = r.Conn().Quirks().QpidJMS
		}
	}
	stays := func(d *links.Delivery) bool {
		jms, attached := cannotRelease[d.From()]
		return jms || attached && d.Presettled()
	}
	if !v.alone || a.implicit().hasSubscribers() || !a.anyWaiting(stays) {
		return false
	}
	for q := range a.queues {
		a.dropIf(q, causeReceiverLeft, func(d *links.Delivery) bool { return !stays(d) })
	}
	if !v.overdue {
		v.overdue = true
		control{a}.announce(false)
	}
	return true
}

// EndVacancy stops waiting for a polling consumer, and reports whether the address did.
func (c control) EndVacancy() bool { return c.a.endVacancy(func(*vacancy) bool { return true }) }

func (a *Address) endVacancy(due func(*vacancy) bool) bool {
	a.mu.Lock()
	v := a.vacancy()
	if v == nil || !due(v) {
		a.mu.Unlock() // the sweep goes on, and ends what has been dropped
		return false
	}
	a.removeVacancy()
	a.rematch(nil)
	a.unlock(nil)
	if a.replies == nil { // a temporary queue has the reference of its creator
		a.hooks.left(a)
	}
	return true
}

func (a *Address) removeVacancy() {
	v := a.vacancy()
	if v.overdue {
		a.dests.public++ // which remove counts down
	}
	a.remote.vacancy = nil
	a.remove(v.dest)
}
