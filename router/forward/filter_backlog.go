package forward

import (
	"slices"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/filter"
)

// A filterBacklog holds the messages of an address whose filters cost more than their connection could spend, and all
// that come after them. They count towards the marks of the address and the credit of their senders, go by priority,
// expire, and are given up with their sender like those in a lane. For all else they are still on their way.
//
//	push ─► Evaluator ─► turn ─► the sender's inbox ─► HandlePost ─► admit
//	            ▲─────────┴───────────────────────────────┘
//
// While it has messages it is in exactly one of these places. It is guarded by the lock of the address, but for
// the evaluation and the claimed deliveries, which belong to the goroutine that has the turn.
type filterBacklog struct {
	a         *Address
	evaluator *Evaluator
	queue     []backlogEntry // the claimed ones, and then by priority and arrival
	messages  int
	done      uint32 // messages that have been decided, as a serial number
	scheduled bool

	evaluation *evaluation       // nil between two claims
	claimed    []*links.Delivery // those at the front of the queue that it is for

	usage filterUsage
}

type backlogEntry struct {
	entry
	since int64
}

const (
	// turnSteps is how many steps a turn takes, and one filter more.
	turnSteps = 100_000
	// turnMessages is how many messages it claims, and one run more.
	turnMessages = 256
)

// backlogField returns nil for an address that cannot have filters.
func (a *Address) backlogField() **filterBacklog {
	switch {
	case a.multicast != nil:
		return &a.multicast.backlog
	case a.replies != nil:
		return &a.replies.backlog
	case a.subscriber() != nil:
		return &a.subscriber().backlog
	}
	return nil
}

// backlog is nil unless filters have been too costly lately.
func (a *Address) backlog() *filterBacklog {
	if field := a.backlogField(); field != nil {
		return *field
	}
	return nil
}

func (a *Address) ensureBacklog(x *Evaluator) *filterBacklog {
	field := a.backlogField()
	if *field == nil {
		*field = &filterBacklog{a: a, evaluator: x}
	}
	return *field
}

// evaluator is nil if the connections have to evaluate everything.
func (a *Address) evaluator() *Evaluator {
	if a.hooks.Active == nil || a.backlogField() == nil {
		return nil
	}
	return a.hooks.Active.Evaluator
}

// len is the number of messages. B may be nil.
func (b *filterBacklog) len() int {
	if b == nil {
		return 0
	}
	return b.messages
}

// push takes a batch, and what has been evaluated of it, which may be nil. It unlocks the address, and returns
// what enqueue does.
func (b *filterBacklog) push(batch []*links.Delivery, begun *evaluation, by *transport.Conn) (full *Address) {
	a := b.a
	if begun != nil && b.scheduled {
		begun.release()
	} else if begun != nil {
		begun.postponed = true
		begun.message.Unlimit()
		b.evaluation, b.claimed = begun, append(b.claimed, batch...)
	}
	for _, d := range batch {
		if a.enter(d); d.Shares() == 0 {
			d.Compact()
		}
		p := backlogEntry{newEntry(d), now(by)}
		b.count(&p.entry, 1)
		b.insert(p)
	}
	if !b.scheduled {
		b.schedule()
	}
	a.activate()
	if a.watermark(nil); a.full() {
		full = a
	}
	a.unlock(by)
	return full
}

// insert puts p behind the others of its priority, and behind those that are being evaluated.
func (b *filterBacklog) insert(p backlogEntry) {
	at, priority := len(b.queue), b.a.priorityOf(p.d)
	for at > len(b.claimed) && b.a.priorityOf(b.queue[at-1].d) < priority {
		at--
	}
	b.queue = slices.Insert(b.queue, at, p)
}

// count counts an entry that comes (sign = 1) or goes (-1).
func (b *filterBacklog) count(e *entry, sign int) {
	b.messages += sign * int(e.left)
	b.a.weigh(e, sign)
}

// schedule asks for the next turn, if there is anything to do.
func (b *filterBacklog) schedule() {
	if b.scheduled = len(b.queue) > 0; b.scheduled {
		b.evaluator.schedule(b, b.payer())
	} else {
		b.queue, b.usage.busySince = nil, 0
	}
}

// turn evaluates for a while, under no lock, and returns the steps that it has taken.
func (b *filterBacklog) turn() (steps int) {
	a := b.a
	a.mu.Lock()
	now := clock.Now()
	b.expireFront(now)
	e := b.claim(now)
	a.unlock(nil)
	if e == nil {
		return 0
	}
	before := e.message.Spent()
	decided := e.advance(b.claimed)
	steps = e.message.Spent() - before + decided
	if decided == 0 {
		a.mu.Lock()
		clear(b.claimed[1:]) // the first may take many turns, in which the others can expire or be overtaken
		b.claimed = b.claimed[:1]
		b.schedule()
		a.mu.Unlock()
		return steps
	}
	sender := b.claimed[0].From().Conn() // a stream gets its copies under this lock
	sender.Post(transport.Post{To: b})
	sender.Owner().Kick()
	return steps
}

// expireFront drops the first messages while their time has run out, so that no steps are spent on them.
func (b *filterBacklog) expireFront(now int64) {
	n := 0
	for n < len(b.queue) && b.queue[n].d.Expires(now) {
		n++
	}
	if n == 0 {
		return
	}
	if b.evaluation != nil {
		b.unclaim().release()
	}
	b.drop(b.queue[:n], causeExpired, nil)
	clear(b.queue[:n])
	b.queue = b.queue[n:]
}

// claim returns the evaluation of the first messages, which are all from one connection; nil if there are none.
func (b *filterBacklog) claim(now int64) *evaluation {
	if len(b.queue) == 0 {
		b.schedule()
		return nil
	}
	skipsSlow := b.hasSlow() && now-b.queue[0].since >= slowFilterDelay
	if e := b.evaluation; e != nil && (skipsSlow && !e.skipsSlow || e.hasFilters() && !b.needsFilters()) {
		b.unclaim().release() // what it is busy with is not needed any more
	}
	if b.evaluation != nil {
		return b.evaluation
	}
	if b.needsFilters() {
		b.evaluation = b.a.newEvaluation()
	} else {
		b.evaluation = newEvaluation()
	}
	b.evaluation.postponed, b.evaluation.skipsSlow = true, skipsSlow
	sender, messages := b.queue[0].d.From().Conn(), 0
	for _, p := range b.queue {
		if messages >= turnMessages || p.d.From().Conn() != sender {
			break
		}
		b.claimed, messages = append(b.claimed, p.d), messages+int(p.left)
	}
	return b.evaluation
}

// needsFilters reports whether anybody is there whose filters apply.
func (b *filterBacklog) needsFilters() bool {
	return b.a.selection != nil || b.a.subscriber().screens() && len(b.a.dests.list) > 0
}

func (b *filterBacklog) unclaim() (e *evaluation) {
	clear(b.claimed)
	e, b.evaluation, b.claimed = b.evaluation, nil, b.claimed[:0]
	return e
}

// advance goes on with a batch for a turn, and returns the number of messages that are decided.
func (e *evaluation) advance(batch []*links.Delivery) int {
	began, passed := e.message.Spent(), 0
	for _, d := range batch {
		for i := d.Len() - d.Left(); i < d.Len(); i++ {
			if passed++; passed <= e.decided() {
				continue
			}
			// The work on a message is lost if the turn ends with others decided.
			late := e.decided() > 0 && e.message.Spent()-began > turnSteps/2
			if late || !e.resume(d, i, began+turnSteps) {
				return e.decided()
			}
		}
	}
	return e.decided()
}

// resume goes on with message i of d until the steps reach a limit, and reports whether it is decided.
func (e *evaluation) resume(d *links.Delivery, i, limit int) bool {
	m := &e.message
	switch {
	case e.subscriber != nil && e.skipsSlow:
		e.audiences = append(e.audiences, undecided)
		return true
	case e.subscriber != nil:
		return e.decide(d, i)
	case e.cursor.Done():
		e.cursor.Reset()
		e.begun = len(e.matches)
		if e.matches = e.cursor.Add(e.filtered, e.read(d, i), e.matches); !e.skipsSlow {
			e.matches = e.cursor.Add(e.slow, m, e.matches)
		}
	}
	for !e.cursor.Done() {
		before, found := m.Spent(), len(e.matches)
		var result filter.Result
		if e.matches, result = e.cursor.Next(m, e.matches); result == filter.TooCostly {
			e.fail(e.matches[found:])
		}
		if e.cursor.Charge(m.Spent() - before); m.Spent() >= limit && !e.cursor.Done() {
			return false
		}
	}
	e.counts = append(e.counts, len(e.matches)-e.begun)
	return true
}

// HandlePost implements transport.PostHandler. It forwards the messages that are decided.
func (b *filterBacklog) HandlePost(*transport.Post) {
	a := b.a
	a.mu.Lock()
	by, e := b.claimed[0].From().Conn(), b.unclaim()
	defer e.release()
	if !e.hasFilters() && b.needsFilters() { // a receiver has come since the claim
		b.schedule()
		a.mu.Unlock()
		return
	}
	batch := b.take(e.decided(), by)
	b.usage.decided(e, now(by))
	b.schedule()
	a.watermark(by)
	if e.subscriber != nil && e.skipsSlow {
		e.subscriber.skipUndecided(batch, by)
		a.rematchUnlock(by)
		return
	}
	a.admit(batch, e, by)
}

// take takes the first n messages out of the queue.
func (b *filterBacklog) take(n int, by *transport.Conn) (batch []*links.Delivery) {
	b.done += uint32(n)
	for n > 0 {
		if int(b.queue[0].left) > n {
			b.splitFirst(by)
		}
		first := &b.queue[0]
		b.count(&first.entry, -1)
		batch, n = append(batch, first.d), n-int(first.left)
		*first, b.queue = backlogEntry{}, b.queue[1:]
	}
	return batch
}

// splitFirst replaces the run at the front by its messages.
func (b *filterBacklog) splitFirst(by *transport.Conn) {
	first := b.queue[0]
	b.count(&first.entry, -1)
	run := first.d
	if run.Shares() > 0 {
		run = b.a.branch(run, by)
	}
	var singles []backlogEntry
	for d := range split(run, false, by) {
		p := backlogEntry{newEntry(d), first.since}
		b.count(&p.entry, 1)
		singles = append(singles, p)
	}
	b.queue = slices.Replace(b.queue, 0, 1, singles...)
}

// unclaimed goes through the messages that are not being evaluated. B may be nil.
func (b *filterBacklog) unclaimed(yield func(*links.Delivery) bool) {
	if b == nil {
		return
	}
	for _, p := range b.queue[len(b.claimed):] {
		if !yield(p.d) {
			return
		}
	}
}

// dropIf drops those of them that are meant. B may be nil.
func (b *filterBacklog) dropIf(why cause, meant func(*links.Delivery) bool, by *transport.Conn) {
	if b == nil {
		return
	}
	var dropped []backlogEntry
	kept := b.queue[:len(b.claimed)]
	for _, p := range b.queue[len(kept):] {
		if meant(p.d) {
			dropped = append(dropped, p)
		} else {
			kept = append(kept, p)
		}
	}
	clear(b.queue[len(kept):])
	if b.queue = kept; dropped != nil {
		b.drop(dropped, why, by)
	}
}

// drop has entries that leave the queue dropped when the address is unlocked. They do not count as done, or
// messages that expire sooner than the patience would keep costly filters from being skipped.
func (b *filterBacklog) drop(list []backlogEntry, why cause, by *transport.Conn) {
	a, freed := b.a, false // credit that was reserved for them
	for _, p := range list {
		b.count(&p.entry, -1)
		if p.d.Metered && a.arrivedMetered(p.d, by) {
			freed = true
		}
		a.discard(p.entry, why, by)
	}
	if freed || a.share.supplies() {
		a.match(by)
	}
	a.watermark(by)
}

// discard drops a message from the backlog in place of forwarding it.
func (a *Address) discard(e entry, why cause, by *transport.Conn) {
	if a.multicast == nil {
		l := a.laneOf(e.d)
		if l.router != nil {
			a.arrivedByName(l, e.d, by)
		}
		a.share.gaveBack(l, int(e.left))
	}
	a.dropLater(e, why)
}
