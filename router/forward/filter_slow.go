package forward

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// A receiver whose filters keep a backlog waiting is a slow receiver. When the backlog exceeds the patience of the
// address, the filters of the connections with the most steps become slow: they are left out for messages that have
// waited for slowFilterDelay. A receiver misses these messages, like a shared subscription. A summary only saves
// traffic, so its router gets them all, and no patience is needed for that.
//
// The same holds for the filters of shared subscriptions where messages wait to be published (topic_publish_backlog.go).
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

	heaviest *Destination // one of the connection with the most steps; nil until a sweep has found it
	guess    *Destination // what stands in for it until then
	owners   int          // connections that have had steps then
}

// decided counts messages that leave the backlog.
func (u *filterUsage) decided(e *evaluation, now int64) {
	u.messages += e.decided()
	if e.skipsSlow {
		u.skippedAt = now
	}
}

// hasSlow reports whether any filter of the address is slow. B may be nil.
func (b *filterBacklog) hasSlow() bool {
	if b == nil {
		return false
	}
	a := b.a.held()
	return a.subscriber().isSlow() || a.dests.selection != nil && a.dests.selection.slowDests != nil
}

// owner is the connection that pays for the filters of s: that of the receiver, or one to the next router. It may be nil.
func (s *Destination) owner() *transport.Conn {
	if l := s.Link(); l != nil {
		return l.Conn()
	}
	if s.isRemote() {
		if ways := s.Hop().Ways(); len(ways) > 0 {
			return ways[0].Conn
		}
	}
	return nil
}

// culprit returns a destination of the connection that causes the backlog; nil if there is none any more.
// Until a sweep has measured that, any with filters will do.
func (b *filterBacklog) culprit() *Destination {
	if s := b.measuredCulprit(); s != nil {
		return s
	}
	a := b.a.held()
	if u := &b.usage; u.guess == nil || !a.dests.has(u.guess) {
		u.guess = a.nearestWithFilters()
	}
	return b.usage.guess
}

// measuredCulprit is culprit without the guess. The workers of a shared subscription all have its filter.
func (b *filterBacklog) measuredCulprit() *Destination {
	a := b.a.held()
	if a.subscriber().screens() {
		return a.nearestWithFilters()
	}
	if s := b.usage.heaviest; s != nil && a.dests.has(s) {
		return s
	}
	return nil
}

// nearestWithFilters returns a destination for which filters run, if possible at this router; nil if there is none.
func (a lockedAddress) nearestWithFilters() (found *Destination) {
	for _, s := range a.dests.list {
		if !s.plain() || a.subscriber().screens() {
			found = s
			if !s.isRemote() {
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
	return b.head().Holder()
}

// sweep applies the patience, and removes a backlog that is not needed any more. It is called under the lock of the
// address. B may be nil.
func (b *filterBacklog) sweep(now int64) {
	if b == nil {
		return
	}
	a, u := b.a.held(), &b.usage
	if a.subscriber().countSkipped() {
		u.skippedAt = now
	}
	if b.len() > 0 && u.busySince == 0 {
		u.busySince = now
	}
	patience, users := cmp.Or(a.Patience, backlogPatience), b.measure()
	if u.lag.exceeds(patience, now, b.done, b.len()) {
		b.slowDown(users, patience)
		u.skippedAt = now
	}
	if b.hasSlow() {
		b.restore(now-u.skippedAt > patience)
	}
	u.messages = 0
	if !b.scheduled && !b.hasSlow() {
		*a.backlogField() = nil
	}
}

// A filterUser is a connection, and the steps of its filters at one address or topic since they were last measured.
type filterUser struct {
	dest    *Destination // one of its destinations
	steps   float64
	filters int // that have taken them
}

// filterUsers sums up steps by connection. The zero value is empty.
type filterUsers struct {
	list  []filterUser
	index map[*transport.Conn]int
}

func (u *filterUsers) add(s *Destination, steps float64) {
	if u.index == nil {
		u.index = make(map[*transport.Conn]int)
	}
	i, known := u.index[s.owner()]
	if !known {
		i, u.index[s.owner()], u.list = len(u.list), len(u.list), append(u.list, filterUser{dest: s})
	}
	u.list[i].steps += steps
	u.list[i].filters++
}

// heaviestFirst is the last call.
func (u *filterUsers) heaviestFirst() []filterUser {
	slices.SortFunc(u.list, func(p, q filterUser) int { return cmp.Compare(q.steps, p.steps) })
	return u.list
}

// heavyUsers returns the first of the users, so many that the others need a quarter of the patience for the messages
// that wait, and at most half of the steps. The steps were for the decided messages, and have taken the given time.
func heavyUsers(users []filterUser, decided, waiting int, took, patience int64) map[*transport.Conn]filterUser {
	messages, steps := float64(max(decided, 1)), 0.0
	for _, user := range users {
		steps += user.steps
	}
	affordable := steps * min(messages*float64(patience)/float64(took)/float64(4*waiting), 0.5)
	heavy := make(map[*transport.Conn]filterUser)
	for _, user := range users {
		if steps <= affordable || user.steps <= freeSteps*messages {
			break
		}
		heavy[user.dest.owner()], steps = user, steps-user.steps
	}
	return heavy
}

// measure returns the users whose filters are not slow, the heaviest first.
func (b *filterBacklog) measure() []filterUser {
	x := b.a.held().dests.selection
	if x == nil {
		return nil
	}
	var all filterUsers
	x.filtered.TakeSteps(all.add)
	users := all.heaviestFirst()
	if len(users) > 0 && !b.hasSlow() {
		b.usage.heaviest, b.usage.owners = users[0].dest, len(users)
	}
	return users
}

// slowDown makes the filters of the heaviest users slow.
func (b *filterBacklog) slowDown(users []filterUser, patience int64) {
	a, u := b.a.held(), &b.usage
	if a.subscriber().screens() {
		a.subscriber().setSlow(a.Patience > 0)
		return
	}
	if !a.multicasts() {
		return
	}
	heavy := heavyUsers(users, u.messages, b.len(), int64(time.Second), patience)
	for _, s := range a.dests.list {
		if _, is := heavy[s.owner()]; is && !s.plain() && s.maySkipFilters() {
			a.dests.selection.setSlow(s, true)
		}
	}
	if len(heavy) > 0 && (u.heaviest == nil || !a.dests.has(u.heaviest)) {
		u.heaviest = users[0].dest
	}
}

func (s *Destination) maySkipFilters() bool { return s.wants.summary != nil || s.address.Patience > 0 }

// restore ends the slowness of all filters, or of those to which the patience does not apply any more.
func (b *filterBacklog) restore(all bool) {
	a := b.a.held()
	if a.subscriber().isSlow() && (all || a.Patience == 0) {
		a.subscriber().setSlow(false)
	}
	if a.dests.selection == nil {
		return
	}
	for _, s := range a.dests.selection.slowDests.AppendUnfiltered(nil) {
		if all || !s.maySkipFilters() {
			a.dests.selection.setSlow(s, false)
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
func (e *evaluation) skipSlow(a lockedAddress) {
	e.scratch = e.slowDests.AppendUnfiltered(e.scratch[:0])
	before := e.skipped
	for _, s := range e.scratch {
		switch {
		case s.wants.summary != nil:
			e.always = append(e.always, s)
		case a.dests.has(s):
			if s.lag == nil {
				s.lag = new(lag)
			}
			s.lag.missed += uint64(e.decided())
			e.skipped++
		}
	}
	if e.skipped > before {
		a.countUnevaluated(e.decided(), lossSkipped)
	}
}

// skip ends the first n claimed messages, for which the filter of a shared subscription has been left out.
func (b *filterBacklog) skip(n int, by *transport.Conn) {
	a, s := b.a.held(), b.a.subscriber()
	for range n {
		e := a.waits.pop(&b.claimed, a.remote)
		why := s.skipCause(a.queueOf(e.d), e.d)
		if why == causeSlow {
			s.lag.missed++
		}
		b.drop(e, why, by)
	}
	b.afterDrops(by)
}

// isSlow reports whether the filter of a shared subscription is. S may be nil.
func (s *subscriber) isSlow() bool { return s != nil && s.slow.Load() }

// setSlow moves the filter of a shared subscription to the other part of its group's index. Like countSkipped, it is
// called under the lock of the address.
func (s *subscriber) setSlow(slow bool) {
	s.countSkipped()
	t := s.a.topic
	t.mu.Lock()
	defer t.mu.Unlock()
	indexed := s.group != nil && s.filter.Load() != nil
	if indexed {
		s.group.indexFilter(s, -1)
	}
	s.slow.Store(slow)
	if indexed {
		s.group.indexFilter(s, 1)
	}
}

// countSkipped counts the messages that have been published without the slow filter of a shared subscription, and
// reports whether there were any. S may be nil.
func (s *subscriber) countSkipped() bool {
	if !s.isSlow() {
		return false
	}
	t, n := s.a.topic, uint64(0)
	t.mu.Lock()
	if s.group != nil && s.filter.Load() != nil {
		n = s.group.skipped.Load() - s.skippedBefore
		s.skippedBefore, s.evaluated = s.skippedBefore+n, s.evaluated-n
	}
	t.mu.Unlock()
	s.lag.missed += n
	s.a.Stats.CountDropped(dropSlow, int(n))
	s.a.countUnevaluated(int(n), lossSkipped)
	return n > 0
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
	la := a.lock()
	defer la.mu.Unlock()
	b := la.backlog()
	if b == nil || !b.hasSlow() && (b.usage.busySince == 0 || now-b.usage.busySince < backlogPatience) {
		return f, false
	}
	s := b.culprit()
	if s == nil || s.owner() == nil {
		return f, false
	}
	return FilterBacklog{
		Owner: s.owner(), Remote: !s.isClient(), Others: max(b.usage.owners-1, 0),
		Skipped: la.subscriber().isSlow() || s.wants != nil && s.wants.slow, Summary: la.multicasts() && !s.isClient(),
	}, true
}
