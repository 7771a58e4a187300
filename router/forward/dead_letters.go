package forward

import (
	"strings"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/forwarding/deadletter"
)

// failedJobs is a failedjobs.Handler, which imports this package.
type failedJobs = interface {
	Target(queue, setting string, sender *transport.Conn) (to *Address, tenant string)
	GivenUp(key string, n int, what string)
}

// deadLetters moves the jobs that a work queue has given up to its dead-letter address. While that is full, they stay in
// a queue of their own here. So they count towards the marks of this address, and hold its senders back.
type deadLetters struct{ a *Address }

// HasDeadLetterAddress tells package links whether to give back the jobs that end at the destination.
func (s addressed) HasDeadLetterAddress() bool {
	return s.address.Control().Treatment().DeadLetter != ""
}

// takesLocked reports whether d becomes a dead letter when it ends.
func (l deadLetters) takesLocked(d *links.Delivery) bool {
	a := l.a
	return a.DeadLetter != "" && a.WorkQueue && d.Job().IsOwn() && !d.Aborted() && d.Moves() < deadletter.MaxChain && l.routerLocked() != nil
}

func (l deadLetters) routerLocked() failedJobs {
	if set := l.a.hooks.Active; set != nil {
		return set.FailedJobs
	}
	return nil
}

// addLocked takes a job that has been given up, and is in no queue.
func (l deadLetters) addLocked(d *links.Delivery, by *transport.Conn) {
	q, sender := l.a.queueOf(d), d.From().Conn()
	if q.count == 0 { // the table must not be locked, which it may be now
		sender.PostFunc(by, func() { l.flush(sender) })
	}
	d.Deadline = 0
	d.Job().HoldPlace()
	l.a.putBack(q, []entry{newEntry(d)})
}

// addExpired takes jobs whose ttl has ended in their queue, and reports whether they become dead letters.
func (l deadLetters) addExpired(d *links.Delivery, by *transport.Conn) bool {
	a := l.a
	a.mu.Lock()
	defer a.unlock(by)
	if !l.takesLocked(d) {
		return false
	}
	if d.Len() > 1 {
		defer d.Release()
	}
	for range d.Left() {
		one := d.Next(by)
		one.Job().End(one.Expired())
		l.addLocked(one, by)
	}
	a.watermark(by)
	return true
}

// queueLocked returns one with dead letters; nil if there is none.
func (l deadLetters) queueLocked() *queue {
	for _, q := range l.a.waits.others {
		if q.round == links.RoundFinal && q.count > 0 {
			return q
		}
	}
	return nil
}

// maxMoves bounds the dead letters, which may be those of other senders, that are moved under the lock of a connection.
const maxMoves = 256

// flush moves as many dead letters as there is room for. It is called under no lock of an address.
func (l deadLetters) flush(by *transport.Conn) {
	a := l.a
	a.mu.Lock()
	defer a.unlock(by)
	for q, moved := l.queueLocked(), 0; q != nil; q, moved = l.queueLocked(), moved+1 {
		if by != nil && moved == maxMoves {
			break // the next sweep moves the rest
		}
		d, setting, router := a.waits.pop(q, a.remote).d, a.DeadLetter, l.routerLocked()
		a.Kept(1) // so that the address is not taken for empty
		a.mu.Unlock()
		left := l.move(d, setting, router, by)
		a.mu.Lock()
		if a.Kept(-1); !left {
			a.putBack(a.queueOf(d), []entry{newEntry(d)})
			break
		}
	}
	a.watermark(by)
}

// move reports false if d has to stay, because the target is full.
func (l deadLetters) move(d *links.Delivery, setting string, router failedJobs, by *transport.Conn) bool {
	a := l.a
	var to *Address
	var tenant string
	if router != nil {
		to, tenant = router.Target(a.name(), setting, d.From().Conn())
	}
	if to == nil {
		a.drop(newEntry(d), causeRefused, by)
		return true
	}
	if !(deadLetters{to}).admit() {
		return false
	}
	if what, rejected := d.Job().Failure(d.Returning()); !rejected {
		router.GivenUp(a.Key, 1, what+", and went to its dead-letter address")
	}
	a.mu.Lock()
	d.Job().MakeDeadLetter(strings.TrimPrefix(a.name(), tenant), knownName(to.Key), to.phase())
	d.MoveTo(to)
	a.mu.Unlock()
	batch := []*links.Delivery{d}
	to.countIngress(d.From(), batch, true)
	to.enqueue(batch, by)
	return true
}

// admit reports whether the address has room for a dead letter. It takes the caller's reference, with which the address
// lingers until it is empty.
func (l deadLetters) admit() bool {
	a := l.a
	a.mu.Lock()
	w := a.ensureWorkersLocked()
	lingered := w.lingers
	w.lingers, w.empty = true, 0
	messages, bytes := a.waits.load()
	_, high := a.byteMarks(bytes)
	hasRoom := messages < a.HighCount && bytes < high
	a.mu.Unlock()
	if lingered {
		a.Forsake()
	}
	return hasRoom
}

// countGivenUp reports n jobs that end here without becoming dead letters. It is called under no lock of the address.
func (l deadLetters) countGivenUp(d *links.Delivery, n int, outcome messaging.DeliveryState) {
	l.a.mu.Lock()
	router, hasTarget := l.routerLocked(), l.a.DeadLetter != ""
	l.a.mu.Unlock()
	what, _ := d.Job().Failure(outcome)
	if hasTarget && d.Round() == links.RoundFinal {
		what += ", and its deadLetterAddress is no work queue or waypoint, or leads into a loop"
	}
	if router != nil {
		router.GivenUp(l.a.Key, n, what)
	}
}

// DeadLetters counts those that wait at the address.
func (c control) DeadLetters() (n int) {
	c.a.mu.Lock()
	defer c.a.mu.Unlock()
	if w := c.a.workers; w == nil || !w.lingers {
		return 0
	}
	for q := range c.a.queues {
		for d := range q.deliveries {
			if d.Job().IsDeadLetter() {
				n++
			}
		}
	}
	return n
}
