package forward

import (
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// A vacancy keeps the place of a polling consumer between two polls. It is a destination without a link and without
// credit. So other routers still see a receiver here, and messages wait in their order, here and there. They would be
// released otherwise, and lost if their sender does not look at outcomes.
type vacancy struct {
	dest  *Destination // has taken over the reference of the link that left
	since int64        // when the last poll ended
	alone bool         // there is no other destination, so clients get no credit
}

const (
	// minVacancy is how long a vacancy lasts without messages, or with those that a broker can take back.
	minVacancy = int64(2 * time.Second)
	// maxVacancy is how long other messages wait for the next poll.
	maxVacancy = int64(time.Minute)
)

// vacancy is nil unless a polling consumer has just left.
func (a *Address) vacancy() *vacancy {
	if a.share == nil {
		return nil
	}
	return a.share.vacancy
}

// keepsPlace reports whether s, which leaves, looks like a polling consumer whose place can be kept.
func (a *Address) keepsPlace(s *Destination) bool {
	l := s.Link()
	if l == nil || !a.dests.has(s) || !l.MayReturn() || !a.allowsVacancy(s) {
		return false
	}
	return a.vacancy() != nil || l.Counters.Deliveries == 1 || s.Load() > 0 || a.hasBacklog() || a.fedByBroker()
}

// allowsVacancy reports whether one would keep no messages from other receivers than s.
func (a *Address) allowsVacancy(s *Destination) bool {
	switch {
	case a.multicast != nil, a.topic != nil, a.HasFallback(), a.twin.primary.Load() != nil, buffers.Short():
		return false
	case a.Distribution == Balanced, a.replies != nil:
		return true
	}
	// The closest destination gets everything, and an edge router does not know of the others.
	return a.hooks.Beyond == nil && !slices.ContainsFunc(a.dests.list, func(o *Destination) bool { return o != s && !o.vacant() })
}

func (a *Address) hasBacklog() bool {
	return a.waits.count > 0 || a.wanted() > 0 || a.retained.Load() > 0
}

// fedByBroker reports whether messages come from an auto-link, here or at another router.
func (a *Address) fedByBroker() bool {
	return a.share.supplies() && a.share.supply.Stored() || slices.ContainsFunc(a.metering.sources(), func(s *source) bool { return s.Stored })
}

func (s *Destination) vacant() bool { return s.Link() == nil && !s.far() }

// keepPlace begins a vacancy for s, or renews it. It is called before s is removed.
func (a *Address) keepPlace(s *Destination, by *transport.Conn) {
	if v := a.vacancy(); v != nil {
		v.since = now(by)
		return
	}
	v := &vacancy{dest: &Destination{Outlet: new(links.Outlet), address: a, takesCredit: true}, since: now(by)}
	s.succeeded = true
	a.add(v.dest, by)
	a.shares().vacancy = v
}

// destinationsChanged has the senders ask again when the vacancy becomes the only destination, or no longer is. V may be nil.
func (v *vacancy) destinationsChanged(a *Address, by *transport.Conn) {
	if alone := len(a.dests.list) == 1; v != nil && v.alone != alone {
		v.alone = alone
		a.senders.set(a.Gate(), by)
	}
}

// onlyVacancy reports whether the address has a vacancy and no other destination. It is called under no lock.
func (a *Address) onlyVacancy() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	v := a.vacancy()
	return v != nil && v.alone
}

// sweepVacancy ends a vacancy whose consumer has not come back. It is called under no lock.
func (a *Address) sweepVacancy(at int64) {
	a.endVacancy(func(v *vacancy) bool {
		age := at - v.since
		return !a.allowsVacancy(v.dest) || age >= maxVacancy || age >= minVacancy && (a.fedByBroker() || !a.hasBacklog())
	})
}

// EndVacancy stops waiting for a polling consumer, and reports whether the address did.
func (c control) EndVacancy() bool { return c.a.endVacancy(func(*vacancy) bool { return true }) }

func (a *Address) endVacancy(due func(*vacancy) bool) bool {
	a.mu.Lock()
	v := a.vacancy()
	if v == nil || !due(v) {
		a.mu.Unlock()
		return false
	}
	a.share.vacancy = nil
	a.remove(v.dest)
	a.rematchUnlock(nil)
	a.hooks.left(a)
	return true
}
