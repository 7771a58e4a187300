package forward

import (
	"maps"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/pending"
)

// This file makes the messages that an auto-link has fetched wait for a receiver at an exchange, a topic or a multicast
// address. The credit of such an address's receivers is not known in advance, so the auto-link fetches more than they may
// take. Releasing the rest would use up the delivery attempts that the broker allows.
//
// A message waits at the router of the auto-link, or at that of the exchange. It waits there before it is routed, in a
// pending.Queue, because it has no receiver on arrival or because it has come back without finding one
// (links.Delivery.KeepBackup). The credit of the auto-link bounds the number of such messages.
//
// The messages are routed again when the credit gate of the address changes, and by the sweep. They are released when their
// link ends or stops, and when the router shuts down.

const (
	// giveBackDelay is how long the messages of a topic or multicast address wait without a subscriber before the next sweep
	// may release them for the other consumers of their queue. An exchange releases none, because it would fetch them again
	// at once.
	giveBackDelay = int64(500 * time.Millisecond)
	// withdrawDelay is how long a router that shuts down keeps the messages of other routers. These have to learn that its
	// exchange has gone, or they would fetch the released messages again at once.
	withdrawDelay = int64(500 * time.Millisecond)
	// maxNamedTargets limits FetchedBacklog.Targets.
	maxNamedTargets = 3
)

// waitlists is the set of waitlists of an address, which is guarded by its lock.
type waitlists struct{ byConn map[*transport.Conn]*waitlist }

// A waitlist holds the fetched messages of one connection that wait for a receiver at one address. It is guarded by the lock
// of conn, except that conn and wake are constant, and backlog is guarded by the lock of the address.
type waitlist struct {
	conn  *transport.Conn
	wake  func() // reviews the waitlist
	queue pending.Queue

	// awaited has the targets of the waiting messages, if the address is an exchange. Later messages for these targets must
	// not overtake them.
	awaited map[*Target]bool
	// failed has the targets from which a message has come back since the last retry, although they seemed to have a receiver.
	// That is normal at an edge router, which does not know the remote receivers of a binding. The next retry sends each of
	// them only one message.
	failed  map[*Target]bool
	unbound bool  // a waiting message matches no binding
	addedAt int64 // when the last message was added, by clock.Now
	endAt   int64 // during a shutdown, when the messages of a router are released; otherwise 0

	backlog FetchedBacklog // as of the last review
}

// A FetchedBacklog describes the messages that auto-links have fetched, and that wait for a receiver at an address.
type FetchedBacklog struct {
	Waiting int
	Targets []string // at an exchange, some of the addresses that the messages are for
	Unbound bool     // a message matches no binding of the exchange
}

// FetchedBacklog returns the fetched messages that waited at the address at the last sweep.
func (a *Address) FetchedBacklog() (all FetchedBacklog) {
	la := a.lock()
	defer la.release()
	for _, w := range la.waitlists() {
		all.Waiting += w.backlog.Waiting
		all.Targets = append(all.Targets, w.backlog.Targets...)
		all.Unbound = all.Unbound || w.backlog.Unbound
	}
	slices.Sort(all.Targets)
	all.Targets = slices.Compact(all.Targets)
	all.Targets = all.Targets[:min(len(all.Targets), maxNamedTargets)]
	return all
}

func (a lockedAddress) waitlists() []*waitlist {
	if set := a.resolvers.load().waitlists; set != nil {
		return slices.Collect(maps.Values(set.byConn))
	}
	return nil
}

// waitlistOf returns the waitlist of a connection, or nil.
func (a *Address) waitlistOf(conn *transport.Conn) *waitlist {
	set := a.resolvers.load().waitlists
	if set == nil {
		return nil
	}
	a.mu.Lock()
	defer a.release()
	return set.byConn[conn]
}

// ensureWaitlist returns the waitlist of a connection, and creates it if necessary. It returns nil if nothing may wait,
// because the address is no longer swept.
func (a *Address) ensureWaitlist(conn *transport.Conn) *waitlist {
	if w := a.waitlistOf(conn); w != nil {
		return w
	}
	w := &waitlist{conn: conn, awaited: make(map[*Target]bool), failed: make(map[*Target]bool)}
	w.wake = func() { a.reviewWaitlist(w, false) }
	w.queue = pending.Queue{Address: knownName(a.Key), Reason: waitNoReceiver, Drops: &a.Stats, IgnorePriority: true}
	if !a.addWaitlist(w) {
		return nil
	}
	return w
}

// addWaitlist registers w, and reports whether the address is swept.
func (a *Address) addWaitlist(w *waitlist) bool {
	la := a.lock()
	defer la.release()
	if la.hooks().Active == nil {
		return false
	}
	set := la.resolvers.load().waitlists
	if set == nil {
		set = &waitlists{byConn: make(map[*transport.Conn]*waitlist)}
		la.resolvers.edit(func(r *resolverSet) { r.waitlists = set })
	}
	set.byConn[w.conn] = w
	la.senders.addWaiter(w)
	la.activate()
	return true
}

// holdsFetched reports whether the fetched messages of r wait at the address if they find no receiver.
func (a *Address) holdsFetched(r *links.Receiver) bool {
	set := a.resolvers.load()
	fansOut := a.multicasts() || a.isTopic() || set.implicit != nil
	return set.spread != nil || (r.Peer().Broker && (fansOut || set.waitlists != nil))
}

// holdFetched adds the fetched messages of a batch that have to wait to the waitlist of a, and keeps backups of the others. It
// returns the messages that are to be routed now.
func (p *batchRouter) holdFetched(a *Address, batch []*links.Delivery) (rest []*links.Delivery) {
	if !a.holdsFetched(p.r) || !slices.ContainsFunc(batch, (*links.Delivery).MayAwaitReceiver) {
		return batch
	}
	from := p.origin
	w := a.waitlistOf(p.r.Conn())
	keepsBackups := p.retriesFetched || p.r.AffordsBackup()
	cameBack := func(d *links.Delivery) { a.fetchedCameBack(from, d) }
	var s *spreader
	if x := a.resolvers.load().spread; x != nil {
		s = &spreader{Spread: x, p: p, a: a, own: a.receives(batch[0].Provenance)}
	}
	batch = links.SplitRuns(batch)
	rest = batch[:0]
	for _, d := range batch {
		switch {
		case !d.MayAwaitReceiver():
		case (s == nil && w != nil && w.queue.Len() > 0) || (s != nil && !s.isReady(d, w)):
			if w = a.ensureWaitlist(p.r.Conn()); w != nil {
				p.unmeterAt(a, []*links.Delivery{d})
				w.add(a.resolvers.load().spread, from, d)
				continue
			}
		case keepsBackups:
			d.KeepBackup(cameBack)
		}
		rest = append(rest, d)
	}
	return rest
}

// fetchedCameBack takes the backup of a message that has found no receiver. The origin is the target of its link.
func (a *Address) fetchedCameBack(from origin, d *links.Delivery) {
	r := d.From()
	var w *waitlist
	if d.MayAwaitReceiver() && (r.Peer().Broker || a.Spreads()) {
		w = a.ensureWaitlist(r.Conn())
	}
	if w == nil {
		r.Drop(d, d.Declined())
		return
	}
	for _, t := range w.add(a.resolvers.load().spread, from, d) {
		w.failed[t] = true
	}
}

// add queues d, whose link has the target from. If the address is the exchange x, it returns the targets that d waits for.
func (w *waitlist) add(x *Spread, from origin, d *links.Delivery) (targets []*Target) {
	if x != nil {
		targets = x.match(nil, d, false)
		w.unbound = w.unbound || len(targets) == 0
		if x.Alternate != nil && len(targets) == 0 {
			targets = append(targets, x.Alternate)
		}
	}
	for _, t := range targets {
		w.awaited[t] = true
	}
	w.addedAt = now(w.conn)
	w.queue.Add(from, d)
	return targets
}

// isReady reports whether the fetched message d would probably find a receiver now, without overtaking the messages of w,
// which may be nil. If d is the one message for a failed target, later messages for that target have to wait.
func (s *spreader) isReady(d *links.Delivery, w *waitlist) bool {
	if s.own {
		return true
	}
	s.matched = slices.DeleteFunc(s.match(s.matched[:0], d, false), func(t *Target) bool { return !s.takes(s.find(t)) })
	if len(s.matched) == 0 && s.Alternate != nil && s.takes(s.find(s.Alternate)) {
		s.matched = append(s.matched, s.Alternate)
	}
	if len(s.matched) == 0 {
		return s.a.otherwise(d) != nil
	}
	ready := false
	for _, t := range s.matched {
		switch {
		case s.lacksSubscribers(t):
		case w == nil:
			return true
		case !w.awaited[t]:
			ready = true
			if w.failed[t] {
				w.awaited[t] = true
			}
		}
	}
	return ready
}

// lacksSubscribers reports whether a target that takes messages is a topic that is known to have no subscriber.
func (s *spreader) lacksSubscribers(t *Target) bool {
	to := s.find(t).to
	if !to.isTopic() || s.p.wayUp(to) != nil || len(to.subscriptions(t.Text)) > 0 {
		return false
	}
	return to.unlinked() || !to.receives(links.Provenance{})
}

// GateChanged implements waiter.
func (w *waitlist) GateChanged(by *transport.Conn) { w.conn.PostFunc(by, w.wake) }

// reviewWaitlist releases the messages that may no longer wait, and routes the others again if they may find a receiver. A
// sweep also removes the waitlist if it is empty. It is called under the lock of w.conn.
func (a *Address) reviewWaitlist(w *waitlist, sweep bool) {
	if a.waitlistOf(w.conn) != w {
		return
	}
	spreads := a.Spreads()
	at := now(w.conn)
	if w.endAt == 0 && a.hooks().Active.isStopping() {
		w.endAt = at + withdrawDelay
	}
	w.release(func(d *links.Delivery) bool {
		switch {
		case d.From().Peer().Broker:
			return w.endAt != 0 || !d.MayAwaitReceiver()
		case w.endAt != 0:
			return at >= w.endAt
		}
		return !spreads || !d.MayAwaitReceiver()
	})
	a.recordWaitlist(w, sweep)
	if w.queue.Len() == 0 {
		return
	}
	switch {
	case spreads, a.receives(links.Provenance{}), a.hasFallback && a.fallback().Takes():
		a.retryWaitlist(w)
	case sweep && at-w.addedAt >= giveBackDelay:
		w.giveBack()
	}
}

// recordWaitlist stores the size of w for FetchedBacklog, and has w wait for the next change of the gate. If w is empty and
// mayEnd is set, it removes w instead.
func (a *Address) recordWaitlist(w *waitlist, mayEnd bool) {
	la := a.lock()
	defer la.release()
	if w.queue.Len() == 0 && mayEnd {
		set := la.resolvers.load().waitlists
		delete(set.byConn, w.conn)
		delete(la.senders.waiters, w)
		if len(set.byConn) == 0 {
			la.resolvers.edit(func(r *resolverSet) { r.waitlists = nil })
		}
		return
	}
	la.senders.addWaiter(w)
	w.backlog = FetchedBacklog{Waiting: w.queue.Len(), Unbound: w.unbound}
	for t := range w.awaited {
		w.backlog.Targets = append(w.backlog.Targets, t.Text)
	}
}

// retryWaitlist routes all messages of w again. Those that still have no receiver return to its queue.
func (a *Address) retryWaitlist(w *waitlist) {
	w.forgetTargets()
	defer clear(w.failed)
	pending.Resume(&w.queue, func(from origin, batch []*links.Delivery) {
		p := newBatchRouter(batch[0].From(), from)
		p.retriesFetched = true
		p.route(a, batch)
		p.close()
	})
}

// giveBack releases the messages of the links whose brokers can afford another delivery attempt.
func (w *waitlist) giveBack() {
	allowed := make(map[*links.Receiver]bool)
	n := w.queue.Len()
	w.release(func(d *links.Delivery) bool {
		if _, decided := allowed[d.From()]; !decided {
			allowed[d.From()] = d.From().MayGiveBack(n)
		}
		return allowed[d.From()]
	})
}

func (w *waitlist) release(selects func(*links.Delivery) bool) {
	w.queue.DropIf(selects, (*links.Delivery).Declined)
	if w.queue.Len() == 0 {
		w.forgetTargets()
	}
}

func (w *waitlist) forgetTargets() {
	clear(w.awaited)
	w.unbound = false
}

// releaseFetched drops the waiting messages of r, which has ended. Its broker offers them again.
func (a *Address) releaseFetched(r *links.Receiver) {
	if r.Endpoint() == nil {
		return
	}
	if w := a.waitlistOf(r.Conn()); w != nil {
		w.release(func(d *links.Delivery) bool { return d.From() == r })
	}
}

// wakeWaitlists schedules a review of each waitlist.
func (a lockedAddress) wakeWaitlists() {
	for _, w := range a.waitlists() {
		w.GateChanged(nil)
	}
}
