package forward

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/address/filter"
)

// This file keeps costly filters from delaying an address indefinitely. Messages whose filters are too costly to evaluate on
// arrival wait in a filterBacklog (filter_backlog.go), and a receiver whose filters keep them waiting is treated as a slow
// receiver. When the backlog exceeds the slow-receiver timeout of the address (Treatment.Patience), the filters of the
// connections that take the most steps (units of filter work) are marked as slow, except at a reply address. A slow filter
// is skipped for messages that have waited for slowFilterDelay, and its receiver or shared subscription misses these
// messages.
//
// The filter summary of another router (the list of its receivers' filters) only saves traffic. When it is skipped, that
// router gets all the messages, so a summary can be marked as slow even if the address has no timeout.
//
// The filters of shared subscriptions are marked and skipped in the same way when messages wait to be published
// (topic_publish_backlog.go).
//
// Filters stay slow until they have not been skipped for the length of the timeout, or until a timeout that they depend on
// is turned off. The methods of filterBacklog in this file need the lock of the address held.

const (
	// slowFilterDelay is how long a message must have waited before slow filters are skipped for it, in nanoseconds.
	slowFilterDelay = int64(50 * time.Millisecond)
	// backlogTimeout takes the place of the slow-receiver timeout at an address that has none. It is also how long a backlog
	// must last before it is reported. It is in nanoseconds.
	backlogTimeout = int64(time.Second)
)

// A filterUsage holds a backlog's measurements of its delay, and of the connections that cause it. It is guarded by the lock
// of the address. A sweep is the check that runs once a second, and times are values of clock.Now.
type filterUsage struct {
	lag       lag   // detects that the backlog exceeds the timeout
	messages  int   // messages evaluated since the last sweep
	busySince int64 // the time of the first sweep since the backlog was last empty; 0 if there has been none
	skippedAt int64 // when filters were last skipped or marked as slow

	heaviest *Destination // a destination of the connection with the most steps; nil until a sweep has found it
	guess    *Destination // a destination with filters, which is used while heaviest is unknown
	owners   int          // the number of connections whose filters had taken steps when heaviest was measured
}

// decided counts the messages of e as they leave the backlog, and records the time if e has skipped slow filters.
func (u *filterUsage) decided(e *evaluation, now int64) {
	u.messages += e.decided()
	if e.skipsSlow {
		u.skippedAt = now
	}
}

// hasSlow reports whether any filter of the address is marked as slow. The receiver b may be nil.
func (b *filterBacklog) hasSlow() bool {
	if b == nil {
		return false
	}
	a := b.a.held()
	return a.subscriber().isSlow() || (a.dests.selection != nil && a.dests.selection.slowDests != nil)
}

// owner returns the connection that is charged for the filters of s: that of its link, or the first connection to its next
// hop. It returns nil if there is no such connection.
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

// culprit returns a destination of the connection that causes the backlog. Until a sweep has measured which connection that
// is, it returns some destination with filters. It returns nil if none is left.
func (b *filterBacklog) culprit() *Destination {
	if dest := b.measuredCulprit(); dest != nil {
		return dest
	}
	a := b.a.held()
	if u := &b.usage; u.guess == nil || !a.dests.has(u.guess) {
		u.guess = a.nearestWithFilters()
	}
	return b.usage.guess
}

// measuredCulprit returns a destination that is known to cause the backlog, or nil. A shared subscription needs no
// measurement, because all its workers have the same filter.
func (b *filterBacklog) measuredCulprit() *Destination {
	a := b.a.held()
	if a.subscriber().hasSharedFilter() {
		return a.nearestWithFilters()
	}
	if dest := b.usage.heaviest; dest != nil && a.dests.has(dest) {
		return dest
	}
	return nil
}

// nearestWithFilters returns a destination for which filters are evaluated, and prefers a local link. It returns nil if
// there is none.
func (a lockedAddress) nearestWithFilters() (found *Destination) {
	for _, dest := range a.dests.list {
		if !dest.isUnfiltered() || a.subscriber().hasSharedFilter() {
			found = dest
			if !dest.isRemote() {
				break
			}
		}
	}
	return found
}

// payer returns the memory quota (Holder) that identifies the connection to be charged for the next quantum: that of the
// culprit, or else that of the next message's sender. The backlog must not be empty.
func (b *filterBacklog) payer() *buffers.Holder {
	if dest := b.culprit(); dest != nil && dest.owner() != nil {
		return dest.owner().Holder()
	}
	return b.head().Holder()
}

// sweep is called once a second. It marks filters as slow if the backlog has exceeded the timeout, clears marks that are no
// longer needed, and removes the backlog from the address once it is idle and no filter is slow. The receiver b may be nil.
func (b *filterBacklog) sweep(now int64) {
	if b == nil {
		return
	}
	a := b.a.held()
	u := &b.usage
	if a.subscriber().countSkipped() {
		u.skippedAt = now
	}
	if b.len() > 0 && u.busySince == 0 {
		u.busySince = now
	}
	timeout := cmp.Or(a.Patience, backlogTimeout)
	users := b.measure()
	if u.lag.measure(timeout, now, b.done, b.len()) {
		b.slowDown(users, timeout)
		u.skippedAt = now
	}
	if b.hasSlow() {
		b.restore(now-u.skippedAt > timeout)
	}
	u.messages = 0
	if !b.scheduled && !b.hasSlow() {
		*a.backlogField() = nil
	}
}

// A filterUser holds the steps that the filters of one connection have taken at one address or topic since the last
// measurement.
type filterUser struct {
	dest    *Destination // one of the connection's destinations
	steps   float64
	filters int // the number of filters that have taken these steps
}

// filterUsers adds up filter steps by connection. The zero value is empty.
type filterUsers struct {
	list  []filterUser
	index map[*transport.Conn]int // the position of each connection in list
}

// add attributes the steps of one filter to the connection of dest.
func (u *filterUsers) add(dest *Destination, steps float64) {
	if u.index == nil {
		u.index = make(map[*transport.Conn]int)
	}
	i, known := u.index[dest.owner()]
	if !known {
		i, u.index[dest.owner()], u.list = len(u.list), len(u.list), append(u.list, filterUser{dest: dest})
	}
	u.list[i].steps += steps
	u.list[i].filters++
}

// heaviestFirst returns the users in descending order of steps. Sorting invalidates the index, so add must not be called
// afterwards.
func (u *filterUsers) heaviestFirst() []filterUser {
	slices.SortFunc(u.list, func(p, q filterUser) int { return cmp.Compare(q.steps, p.steps) })
	return u.list
}

// heavyUsers chooses the connections whose filters are to be marked as slow. The users are sorted with the heaviest first,
// and their steps were spent on decided messages during took nanoseconds. It takes users from the front until the remaining
// users could evaluate the waiting messages in a quarter of the timeout, and account for at most half of all steps. It never
// takes a user that needs no more than freeSteps for each message.
func heavyUsers(users []filterUser, decided, waiting int, took, timeout int64) map[*transport.Conn]filterUser {
	messages := float64(max(decided, 1))
	steps := 0.0
	for _, user := range users {
		steps += user.steps
	}
	affordable := steps * min(messages*float64(timeout)/float64(took)/float64(4*waiting), 0.5)
	heavy := make(map[*transport.Conn]filterUser)
	for _, user := range users {
		if steps <= affordable || user.steps <= freeSteps*messages {
			break
		}
		heavy[user.dest.owner()], steps = user, steps-user.steps
	}
	return heavy
}

// measure takes and resets the step counts of the filters that are not slow, and returns them by connection, the heaviest
// first. It records the heaviest connection only while no filter is slow, since the real cause would otherwise be missing.
func (b *filterBacklog) measure() []filterUser {
	x := b.a.held().dests.selection
	if x == nil {
		return nil
	}
	var all filterUsers
	x.filtered.TakeSteps(all.add)
	users := all.heaviestFirst()
	if len(users) > 0 && !b.hasSlow() {
		b.usage.heaviest = users[0].dest
		b.usage.owners = len(users)
	}
	return users
}

// slowDown marks filters as slow after the backlog has exceeded the timeout: the filter of a shared subscription if the
// address has a slow-receiver timeout, or the skippable filters of the heaviest users of a multicast address. The filters of
// a reply address are never marked.
func (b *filterBacklog) slowDown(users []filterUser, timeout int64) {
	a := b.a.held()
	u := &b.usage
	if a.subscriber().hasSharedFilter() {
		a.subscriber().setSlow(a.Patience > 0)
		return
	}
	if !a.multicasts() {
		return
	}
	heavy := heavyUsers(users, u.messages, b.len(), int64(time.Second), timeout)
	for _, dest := range a.dests.list {
		if _, is := heavy[dest.owner()]; is && !dest.isUnfiltered() && dest.maySkipFilters() {
			a.dests.selection.setSlow(dest, true)
		}
	}
	if len(heavy) > 0 && (u.heaviest == nil || !a.dests.has(u.heaviest)) {
		u.heaviest = users[0].dest
	}
}

// maySkipFilters reports whether the filters of s may be marked as slow: they are a summary, or the address has a
// slow-receiver timeout.
func (s *Destination) maySkipFilters() bool { return s.wants.summary != nil || s.address.Patience > 0 }

// restore clears the slow mark of every filter if all is set. Otherwise it clears only the marks that require a
// slow-receiver timeout, if the address no longer has one.
func (b *filterBacklog) restore(all bool) {
	a := b.a.held()
	if a.subscriber().isSlow() && (all || a.Patience == 0) {
		a.subscriber().setSlow(false)
	}
	if a.dests.selection == nil {
		return
	}
	for _, dest := range a.dests.selection.slowDests.AppendUnfiltered(nil) {
		if all || !dest.maySkipFilters() {
			a.dests.selection.setSlow(dest, false)
		}
	}
}

// setSlow moves the filters of dest from the set filtered to the set slow, or back.
func (x *filterIndex) setSlow(dest *Destination, slow bool) {
	if dest.wants.slow == slow {
		return
	}
	for f := range dest.filters {
		x.index(dest, f, -1)
	}
	dest.wants.slow = slow
	for f := range dest.filters {
		x.index(dest, f, 1)
	}
	if slow {
		x.slowDests = filter.With(x.slowDests, nil, dest)
	} else {
		x.slowDests = filter.Without(x.slowDests, nil, dest)
	}
}

// skipSlow handles the destinations whose slow filters e has skipped. A router with a summary gets all the messages. A
// receiver misses them, and they are counted as unevaluated losses.
func (e *evaluation) skipSlow(a lockedAddress) {
	e.scratch = e.slowDests.AppendUnfiltered(e.scratch[:0])
	before := e.skipped
	for _, dest := range e.scratch {
		switch {
		case dest.wants.summary != nil:
			e.always = append(e.always, dest)
		case a.dests.has(dest):
			if dest.lag == nil {
				dest.lag = new(lag)
			}
			dest.lag.missed += uint64(e.decided())
			e.skipped++
		}
	}
	if e.skipped > before {
		a.countUnevaluated(e.decided(), lossSkipped)
	}
}

// skip drops the first n claimed messages, for which the slow filter of a shared subscription has been skipped. A message
// that came from a router with other workers may be returned there instead (see skipCause).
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

// isSlow reports whether the filter of a shared subscription is marked as slow. It needs no lock, and s may be nil.
func (s *subscriber) isSlow() bool { return s != nil && s.slow.Load() }

// setSlow sets or clears the slow mark of a shared subscription's filter, and moves the filter to the corresponding set of
// its group. The caller holds the lock of the address, and setSlow takes Topics.mu.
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

// countSkipped counts as dropped the messages for which publishers have skipped the subscription's slow filter since the
// last call, and reports whether there were any. The caller holds the lock of the address, but not Topics.mu. The receiver s
// may be nil.
func (s *subscriber) countSkipped() bool {
	if !s.isSlow() {
		return false
	}
	t := s.a.topic
	n := uint64(0)
	t.mu.Lock()
	if s.group != nil && s.filter.Load() != nil {
		n = s.group.skipped.Load() - s.skippedBefore
		s.skippedBefore = s.skippedBefore + n
		s.evaluated = s.evaluated - n
	}
	t.mu.Unlock()
	s.lag.missed += n
	s.a.Stats.CountDropped(dropSlow, int(n))
	s.a.countUnevaluated(int(n), lossSkipped)
	return n > 0
}

// A FilterBacklog describes an address whose filters do not keep up with its messages.
type FilterBacklog struct {
	// Owner is the connection whose filters take the most steps. Remote is set if it leads to another router.
	Owner  *transport.Conn
	Remote bool
	// Others is the number of other connections whose filters take steps.
	Others int
	// Skipped is set if the filters are marked as slow, so that delayed messages are not evaluated. Summary is set if they
	// are the filter summary of another router. That router then gets all such messages, whereas a receiver misses them.
	Skipped, Summary bool
}

// FilterBacklog describes the address's filter backlog. The second result says whether the backlog is worth reporting: at
// the time now it has lasted for a second or has slow filters, and a connection that owns filters is known.
func (a *Address) FilterBacklog(now int64) (f FilterBacklog, is bool) {
	la := a.lock()
	defer la.release()
	b := la.backlog()
	if b == nil {
		return f, false
	}
	lasting := b.usage.busySince != 0 && now-b.usage.busySince >= backlogTimeout
	if !b.hasSlow() && !lasting {
		return f, false
	}
	dest := b.culprit()
	if dest == nil || dest.owner() == nil {
		return f, false
	}
	return FilterBacklog{
		Owner: dest.owner(), Remote: !dest.isClient(), Others: max(b.usage.owners-1, 0),
		Skipped: la.subscriber().isSlow() || (dest.wants != nil && dest.wants.slow), Summary: la.multicasts() && !dest.isClient(),
	}, true
}
