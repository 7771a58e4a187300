package forward

import (
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/internal/lock"
)

// A branch takes about 1 KiB, so one sender's credit times a thousand subscriptions would take
// hundreds of megabytes. Once a connection holds branchBudget, its branches are deferred: a
// subscription only queues a pointer to the message, and gets the branch when it has room.
const (
	branchBudget = 16 << 20
	wideFanOut   = 8  // with fewer subscriptions, credit is bound enough
	entryBytes   = 16 // of an entry in a queue, with room to grow
	resumeBatch  = 8  // branches that a subscription gets at a time
)

// deferred holds the branches that a subscription is owed.
type deferred struct {
	count     atomic.Int64 // falls only when they have been forwarded, so that none is overtaken
	bytes     atomic.Int64
	scheduled atomic.Bool          // resumeAll will run
	resuming  lock.Mutex[deferred] // keeps the order between taking and forwarding

	queues map[*links.Receiver][]*publication // guarded by the lock of the address
}

// A publication is a forked message, and the name of its topic.
type publication struct {
	*links.Delivery
	topic string
	bytes int64 // of the message, and of its entries in all queues
}

// overBudget reports whether the sender of d should cause no more branches than receivers need.
func overBudget(d *links.Delivery) bool { return d.Holder().Held() > branchBudget || outOfMemory(d) }

func outOfMemory(d *links.Delivery) bool {
	return d.Holder().Held() > buffers.Share()/2 || buffers.Short()
}

// congested reports whether a wildcard at an edge router, with so many messages waiting, must take
// the credit of its link back. Each has such a link, and one sender may fill them all.
func (a *Address) congested(waiting int) bool {
	if waiting < resumeBatch || a.subscriber() == nil || a.multicast == nil || a.topic.beyond == nil {
		return false
	}
	for r := range a.senders.all {
		if r.Conn().Holder().Held() > buffers.Share()/2 {
			return true
		}
	}
	return false
}

// owes reports whether the next message of r has to queue behind others.
func (s *subscriber) owes(r *links.Receiver) bool {
	if s.deferred.count.Load() == 0 {
		return false
	}
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	_, owes := s.deferred.queues[r]
	return owes
}

// postpone queues messages of r.
func (s *subscriber) postpone(r *links.Receiver, list []*publication) {
	a, q := s.a, &s.deferred
	a.mu.Lock()
	for _, p := range list {
		q.bytes.Add(p.bytes)
	}
	q.count.Add(int64(len(list)))
	list[0].Holder().Charge(int64(len(list)) * entryBytes)
	track(&q.queues, r, append(q.queues[r], list...))
	a.activate()
	a.watermark(nil)
	a.unlock(r.Conn())
}

// BranchEnded tells a hidden address that there may be memory for another branch.
func (a *Address) BranchEnded() { a.subscriber().resume() }

// resume has the queues looked at. It may be called under any lock.
func (s *subscriber) resume() {
	if s != nil && s.deferred.count.Load() > 0 && !s.deferred.scheduled.Swap(true) {
		time.AfterFunc(0, s.resumeAll)
	}
}

func (s *subscriber) resumeAll() {
	q := &s.deferred
	q.resuming.Lock()
	defer q.resuming.Unlock()
	q.scheduled.Store(false)
	for s.resumeSome(nil, nil) {
	}
}

// catchUp forwards what r is owed, in front of an incomplete message, which cannot be deferred. Out of
// memory it stops, and that message overtakes the rest.
func (s *subscriber) catchUp(r *links.Receiver) {
	s.deferred.resuming.Lock()
	defer s.deferred.resuming.Unlock()
	for s.resumeSome(r, r.Conn()) {
	}
}

// resumeSome forwards a batch of one sender, and reports whether there was one. The messages of
// urgent, if not nil, need no room at the address.
func (s *subscriber) resumeSome(urgent *links.Receiver, by *transport.Conn) bool {
	a, q := s.a, &s.deferred
	a.mu.Lock()
	r, taken, slow := s.nextDeferred(urgent)
	a.mu.Unlock()
	if r == nil {
		return false
	}
	taken[0].Holder().Charge(-int64(len(taken)) * entryBytes)
	batch := make([]*links.Delivery, len(taken))
	for i, p := range taken {
		q.bytes.Add(-p.bytes)
		batch[i] = s.redirect(p.NextBranch(by), p.topic)
	}
	if slow {
		s.dropSlow(batch[0])
	} else {
		a.forwardAll(batch, by)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(q.queues[r][:len(taken)])
	if q.queues[r] = q.queues[r][len(taken):]; len(q.queues[r]) == 0 {
		delete(q.queues, r)
	}
	q.count.Add(-int64(len(taken)))
	a.watermark(by)
	return true
}

// nextDeferred chooses what goes on now, or one message that is dropped because the receivers are slow.
func (s *subscriber) nextDeferred(urgent *links.Receiver) (_ *links.Receiver, _ []*publication, slow bool) {
	a := s.a
	waiting := a.waits.count
	if a.multicast != nil {
		waiting += int(a.multicast.messages.Load())
	}
	unsettled, _ := a.dests.underWay()
	for r, queue := range s.deferred.queues { // in random order, which is fair
		d, n := queue[0].Delivery, 0
		switch {
		case urgent != nil && r != urgent:
			continue
		case len(a.dests.list) == 0, !overBudget(d), !outOfMemory(d) && (waiting < resumeBatch || r == urgent):
			n = min(len(queue), resumeBatch)
		case waiting+unsettled == 0:
			n = 1
		case s.overdue(d, now(nil)):
			n, slow = 1, outOfMemory(d) || !slices.ContainsFunc(a.dests.list, func(to *Destination) bool { return to.credit() > 0 })
		default:
			continue
		}
		return r, queue[:n], slow
	}
	return nil, nil, false
}
