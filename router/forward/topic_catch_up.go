package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address/subscription"
	"sluice/router/base/lock"
)

// This file gives a named subscription the events that an isolated router had published before it learnt of the subscription
// (topic_isolation.go). The jobs are made by a posted function, or by the next publisher if that comes first. That goroutine holds the
// publishingTurn until the jobs are queued, so that no newer event overtakes them. By default, the methods of isolation need isolation.mu.

// A publishingTurn orders the events of an isolated router. Its lock is taken before that of any address.
type publishingTurn struct{ mu lock.Mutex[publishingTurn] }

type keptEvent struct {
	links.Reserve
	conn       *transport.Conn // of its publisher
	topic      *isolatedTopic
	got        []*subscriber // the subscriptions to which it was published; events share the slice
	bytes      int64         // counted in the budget; 0 without a copy
	isWithheld bool          // which budget that is
}

// share returns a copy of to that may be kept.
func (x *isolation) share(to []*subscriber) []*subscriber {
	if n := len(x.kept); n > 0 && slices.Equal(x.kept[n-1].got, to) {
		return x.kept[n-1].got
	}
	return slices.Clone(to)
}

// minPruneStep is the least number of events between two searches for needless ones.
const minPruneStep = 64

// add keeps an event that all subscriptions of x.older have been offered. Now and then it frees the events of publishers that have given up
// waiting, or each new attempt would take more memory.
func (x *isolation) add(e keptEvent) {
	x.kept = append(x.kept, e)
	if len(x.kept) < x.pruneAt {
		return
	}
	x.kept = slices.DeleteFunc(x.kept, func(e keptEvent) bool {
		if e.IsNeeded() {
			return false
		}
		*x.budget(e.isWithheld) -= e.bytes
		e.End()
		return true
	})
	x.pruneAt = len(x.kept) + max(len(x.kept)/8, minPruneStep)
}

// noteLearnt is called when the router is about to publish to a named subscription.
func (a lockedAddress) noteLearnt() {
	switch x := a.topic.isolated(); {
	case x == nil:
	case a.named().life.IsForeign(a.lifeFacts()):
		a.beginCatchUp(true)
	case x.mayBeOlder(&a.subscriber().spec):
		a.beginCatchUp(false)
	}
}

// mayBeOlder reports whether a subscription that has begun at this router is taken to have existed before the start, so that its worker
// has merely come back. That holds for all of them while interior routers are expected: a neighbour stops reporting a subscription as
// soon as it hears of the worker, which may be before this router has heard the report. It takes the lock.
func (x *isolation) mayBeOlder(s *subscription.Spec) bool {
	name := s.Name()
	if slices.ContainsFunc(x.before.Durable, func(known subscription.Spec) bool { return known.Name() == name }) {
		return true
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.inMesh && x.expects
}

// CatchUp is called when another router has said that it has known the named subscription with this hidden address from before its
// present connection. The caller must hold no address lock.
func (t *Topics) CatchUp(name string) {
	if t.IsIsolated() {
		t.withHidden(name, func(a *Address) {
			la := a.lock()
			defer la.release()
			if la.named().exists() {
				la.beginCatchUp(false)
			}
		})
	}
}

// beginCatchUp schedules the jobs for the events that a named subscription has missed, once, and counts the events that were not kept.
// The argument says that the edge routers may not have known the subscription either.
func (a lockedAddress) beginCatchUp(isNewToEdges bool) {
	x, s := a.topic.isolated(), a.subscriber()
	if x == nil || s.named.hasCaughtUp {
		return
	}
	s.named.hasCaughtUp = true
	if s.aliasOf != "" && a.topic.HasAlias(s.aliasOf) { // the router has known it under its other name
		return
	}
	var lost uint64
	x.mu.Lock()
	if !x.ended {
		lost = x.missedBy(s, isNewToEdges)
		x.older = append(x.older, s)
		x.serveLater(a.topic.Topics)
	}
	x.mu.Unlock()
	a.countUnevaluated(int(lost), lossIsolated)
}

// missedBy returns the number of events that may match s, and were not kept.
func (x *isolation) missedBy(s *subscriber, isNewToEdges bool) uint64 {
	n := x.unlisted
	for _, topic := range x.topics {
		if topic.feeds(&s.spec) {
			n += topic.missed
			if isNewToEdges {
				n += topic.delegated
			}
		}
	}
	for i := range x.kept {
		if e := &x.kept[i]; !e.HasCopy() && slices.Contains(e.got, s) && e.topic.feeds(&s.spec) {
			n--
		}
	}
	return n
}

// forget is called when the router stops publishing to a named subscription. It takes the lock. The receiver x may be nil.
func (x *isolation) forget(s *subscriber) {
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if i := slices.Index(x.older, s); i >= 0 {
		x.older[i] = nil
	}
}

// serveLater has the kept events offered to the subscriptions that are new in x.older. After the end of the isolation, they are then freed.
func (x *isolation) serveLater(t *Topics) {
	switch {
	case x.isDue:
	case len(x.kept) > 0:
		conn := x.kept[0].conn
		x.isDue = true
		conn.PostFunc(nil, func() { x.servePosted(t, conn) })
	case x.ended:
		t.isolation.Store(nil)
	}
}

// servePosted is the function that serveLater posts. It takes the turn and the lock.
func (x *isolation) servePosted(t *Topics, by *transport.Conn) {
	x.turn.mu.Lock()
	defer x.turn.mu.Unlock()
	var made catchUp
	var finished []keptEvent
	x.mu.Lock()
	x.serve(&made)
	ended := x.ended
	if ended {
		finished, x.kept = x.kept, nil
	}
	x.isDue = ended
	x.mu.Unlock()
	made.enqueue(by)
	for i := range finished {
		finished[i].End()
	}
	if ended {
		t.isolation.Store(nil)
	}
}

// serve offers the kept events to the subscriptions that have not been offered them.
func (x *isolation) serve(made *catchUp) {
	for ; x.served < len(x.older); x.served++ {
		s := x.older[x.served]
		var latest *isolatedTopic
		matches := false
		for i := 0; s != nil && i < len(x.kept); i++ {
			e := &x.kept[i]
			if e.topic != latest {
				latest, matches = e.topic, e.topic.feeds(&s.spec)
			}
			switch {
			case !matches, !e.IsNeeded():
			case e.HasCopy():
				made.offer(e, s)
			case !slices.Contains(e.got, s): // beginCatchUp has counted the event
				e.Answer(notKeptOutcome)
			}
		}
	}
}

// A catchUp has the jobs that were made under the lock of the isolation, until that has been released.
type catchUp []missedJobs

// missedJobs are consecutive jobs of one publisher for one subscription.
type missedJobs struct {
	to   *subscriber
	from *transport.Conn
	jobs []*links.Delivery
	lost int // events of which no job could be made
}

// offer makes the job of an event for a subscription that its topic feeds, unless the subscription has got the event already.
func (c *catchUp) offer(e *keptEvent, s *subscriber) {
	if slices.Contains(e.got, s) {
		return
	}
	if n := len(*c); n == 0 || (*c)[n-1].to != s || (*c)[n-1].from != e.conn {
		*c = append(*c, missedJobs{to: s, from: e.conn})
	}
	m := &(*c)[len(*c)-1]
	if !e.HasCopy() || e.conn.Holder().Pool().Short() {
		e.Answer(notKeptOutcome) // if its outcome is withheld
		m.lost++
		return
	}
	d := s.own(e.Job())
	d.Redirect(knownName(s.a.Key), e.topic.name)
	d.Origin = 0
	m.jobs = append(m.jobs, d)
}

func (c *catchUp) enqueue(by *transport.Conn) {
	for _, m := range *c {
		m.to.a.countUnevaluated(m.lost, lossIsolated)
		if len(m.jobs) > 0 {
			m.to.matched.Add(uint64(len(m.jobs)))
			m.to.a.enqueue(m.jobs, by)
		}
	}
}
