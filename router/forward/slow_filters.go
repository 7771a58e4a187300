package forward

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// A receiver whose filters keep a backlog waiting is a slow receiver. When the backlog exceeds the patience of the
// address, the filters of the connections with the most steps become slow: they are left out for messages that have
// waited for slowFilterDelay. A receiver misses these messages, like a shared subscription. A summary only saves
// traffic, so its router gets them all, and no patience is needed for that.
//
// Filters stay slow until they have not been left out for as long as the patience.

const (
	slowFilterDelay = int64(50 * time.Millisecond)
	// backlogPatience is how long a backlog waits for summaries, and lasts before it is reported.
	backlogPatience = int64(time.Second)
)

// A filterUsage is what a backlog knows of the causes of its steps.
type filterUsage struct {
	lag       lag
	messages  int   // decided since the last sweep
	busySince int64 // the first sweep since the backlog was empty; 0 for none
	skippedAt int64 // when slow filters were last left out
	slow      bool  // the filter of the shared subscription is

	heaviest *Destination // one of the connection with the most steps; nil until a sweep has found it
	owners   int          // connections that have had steps then
}

// decided counts messages that leave the backlog.
func (u *filterUsage) decided(e *evaluation, now int64) {
	if u.messages += e.decided(); e.skipsSlow {
		u.skippedAt = now
	}
}

// hasSlow reports whether any filter of the address is slow. B may be nil.
func (b *filterBacklog) hasSlow() bool {
	return b != nil && (b.usage.slow || b.a.selection != nil && b.a.selection.slowDests != nil)
}

// owner is the connection that pays for the filters of s: that of the receiver, or one to the next router. It may be nil.
func (s *Destination) owner() *transport.Conn {
	if l := s.Link(); l != nil {
		return l.Conn()
	}
	if s.far() {
		if ways := s.Hop().Ways(); len(ways) > 0 {
			return ways[0].Conn
		}
	}
	return nil
}

// culprit returns a destination of the connection that causes the backlog; nil if there is none any more.
// Until a sweep has measured that, any with filters will do.
func (b *filterBacklog) culprit() *Destination {
	a, u := b.a, &b.usage
	if u.heaviest == nil || !a.dests.has(u.heaviest) {
		u.heaviest = a.nearestWithFilters()
	}
	return u.heaviest
}

// nearestWithFilters returns a destination for which filters run, if possible at this router; nil if there is none.
func (a *Address) nearestWithFilters() (found *Destination) {
	for _, s := range a.dests.list {
		if !s.plain() || a.subscriber().screens() {
			if found = s; !s.far() {
				break
			}
		}
	}
	return found
}

// payer is who is charged for the next turn.
func (b *filterBacklog) payer() *buffers.Holder {
	if s := b.culprit(); s != nil && s.owner() != nil {
		return s.owner().Holder()
	}
	return b.queue[0].d.Holder()
}

// sweep applies the patience, and removes a backlog that is not needed any more. It is called under the lock of the
// address. B may be nil.
func (b *filterBacklog) sweep(now int64) {
	if b == nil {
		return
	}
	a, u := b.a, &b.usage
	if b.messages > 0 && u.busySince == 0 {
		u.busySince = now
	}
	patience, users := cmp.Or(a.Patience, backlogPatience), b.measure()
	if u.lag.exceeds(patience, now, b.done, b.messages) {
		b.slowDown(users, patience)
		u.skippedAt = now
	}
	if b.hasSlow() {
		b.restore(now-u.skippedAt > patience)
	}
	if u.messages = 0; !b.scheduled && !b.hasSlow() {
		*a.backlogField() = nil
	}
}

// A filterUser is a connection, and the steps of its filters at one address since the last sweep.
type filterUser struct {
	dest  *Destination // one of its destinations
	steps float64
}

// measure returns the users whose filters are not slow, the heaviest first.
func (b *filterBacklog) measure() []filterUser {
	x := b.a.selection
	if x == nil {
		return nil
	}
	var users []filterUser
	index := make(map[*transport.Conn]int)
	x.filtered.TakeSteps(func(s *Destination, steps float64) {
		i, known := index[s.owner()]
		if !known {
			i, index[s.owner()], users = len(users), len(users), append(users, filterUser{dest: s})
		}
		users[i].steps += steps
	})
	slices.SortFunc(users, func(p, q filterUser) int { return cmp.Compare(q.steps, p.steps) })
	if len(users) > 0 && !b.hasSlow() {
		b.usage.heaviest, b.usage.owners = users[0].dest, len(users)
	}
	return users
}

// slowDown makes the filters of the heaviest users slow, until the others need a quarter of the patience for the
// backlog, and at most half of the steps.
func (b *filterBacklog) slowDown(users []filterUser, patience int64) {
	a, u := b.a, &b.usage
	if a.subscriber().screens() {
		u.slow = a.Patience > 0
		return
	}
	if a.multicast == nil {
		return
	}
	messages, steps := float64(max(u.messages, 1)), 0.0
	for _, user := range users {
		steps += user.steps
	}
	affordable := steps * min(messages*time.Duration(patience).Seconds()/float64(4*b.messages), 0.5)
	heavy := make(map[*transport.Conn]bool)
	for _, user := range users {
		if steps <= affordable || user.steps <= freeSteps*messages {
			break
		}
		heavy[user.dest.owner()], steps = true, steps-user.steps
	}
	for _, s := range a.dests.list {
		if heavy[s.owner()] && !s.plain() && s.maySkipFilters() {
			a.selection.setSlow(s, true)
		}
	}
	if len(heavy) > 0 && (u.heaviest == nil || !a.dests.has(u.heaviest)) {
		u.heaviest = users[0].dest
	}
}

func (s *Destination) maySkipFilters() bool { return s.wants.summary != nil || s.address.Patience > 0 }

// restore ends the slowness of all filters, or of those to which the patience does not apply any more.
func (b *filterBacklog) restore(all bool) {
	a := b.a
	if all || a.Patience == 0 {
		b.usage.slow = false
	}
	if a.selection == nil {
		return
	}
	for _, s := range a.selection.slowDests.AppendUnfiltered(nil) {
		if all || !s.maySkipFilters() {
			a.selection.setSlow(s, false)
		}
	}
}

// setSlow moves the filters of s to the other part of the index.
func (x *filterIndex) setSlow(s *Destination, slow bool) {
	if s.wants.slow == slow {
		return
	}
	for f := range s.filters {
		x.index(s, f, -1)
	}
	s.wants.slow = slow
	for f := range s.filters {
		x.index(s, f, 1)
	}
	if slow {
		x.slowDests = x.slowDests.With(nil, s)
	} else {
		x.slowDests = x.slowDests.Without(nil, s)
	}
}

// skipSlow deals with the destinations whose filters have been left out.
func (e *evaluation) skipSlow(a *Address) {
	e.scratch = e.slowDests.AppendUnfiltered(e.scratch[:0])
	for _, s := range e.scratch {
		switch {
		case s.wants.summary != nil:
			e.always = append(e.always, s)
		case a.dests.has(s):
			if s.lag == nil {
				s.lag = new(lag)
			}
			s.lag.missed += uint64(e.decided())
			s.miss(e.decided(), lossSkipped)
			e.skipped++
		}
	}
}

// skipUndecided ends messages for which the filter of a shared subscription has been left out.
func (s *subscriber) skipUndecided(batch []*links.Delivery, by *transport.Conn) {
	for _, d := range batch {
		if d.Metered {
			s.a.arrivedMetered(d, by)
		}
		why := s.skipCause(s.a.laneOf(d), d)
		if why == causeSlow {
			s.lag.missed += uint64(d.Left())
		}
		s.a.discard(newEntry(d), why, by)
	}
}

// A FilterBacklog describes an address whose filters do not keep up with its messages.
type FilterBacklog struct {
	// Owner is the connection whose filters take the most steps. Remote says that it leads to another router.
	Owner  *transport.Conn
	Remote bool
	// Others is the number of other connections whose filters take steps.
	Others int
	// Skipped says that messages pass without the filters. Receivers miss them, but the router of a Summary gets all.
	Skipped, Summary bool
}

// FilterBacklog reports whether messages have waited for filters for a second at the time now, or pass without them.
func (a *Address) FilterBacklog(now int64) (f FilterBacklog, is bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := a.backlog()
	if b == nil || !b.hasSlow() && (b.usage.busySince == 0 || now-b.usage.busySince < backlogPatience) {
		return f, false
	}
	s := b.culprit()
	if s == nil || s.owner() == nil {
		return f, false
	}
	return FilterBacklog{
		Owner: s.owner(), Remote: !s.isClient(), Others: max(b.usage.owners-1, 0),
		Skipped: b.usage.slow || s.wants != nil && s.wants.slow, Summary: a.multicast != nil && !s.isClient(),
	}, true
}
