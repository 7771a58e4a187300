package links

import (
	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// A Turnstile is the sequencer of one address. Ordered streams (incomplete messages with several destinations; see
// stream_order.go) wait in it before they are queued for the address's receivers. It admits them in the order of the
// sequence numbers that their routers have agreed on, so that two streams cannot each occupy a link that the other needs. A
// waiting stream counts as having no destination, so its incoming link pauses once it has buffered its limit.
//
// The type adds locking and notification to totalorder.Turnstile. Streams of different connections share it, so it never
// admits a stream directly: it posts an event to the incoming link of the stream that has become due, and that link calls
// ticket.pass under the lock of its own connection. The lock mu is taken after Delivery.mu. In all methods, by is the
// connection whose lock the caller holds, or nil.
//
// The zero value is an empty sequencer.
type Turnstile struct {
	mu      mutex[Turnstile] // guards tickets
	tickets totalorder.Turnstile[*Receiver]
}

// A waiter holds the callbacks of an address for a delivery that it has put into its sequencer. The methods are called under
// the lock of the sender's connection.
type waiter interface {
	// Pass hands the delivery back to the address. If ordered is true, the stream is due; otherwise its ordering has ended,
	// normally because it is complete or aborted. Pass reports whether the next stream may follow at once, rather than when
	// a receiver has begun this one.
	Pass(by *transport.Conn, ordered bool) (done bool)
	// Recall frees a delivery that has passed, and is still waiting for a receiver, to go to any destination. If giveBack is
	// true, the reason is that a receiver elsewhere is free.
	Recall(by *transport.Conn, giveBack bool)
}

// A ticket is the entry in a sequencer for one part of a stream (the stream at one address).
type ticket struct {
	totalorder.Ticket[*Receiver] // guarded by at.mu
	at                           *Turnstile
	part                         *streamPart
	waiter                       waiter
	toRouter                     bool // the part goes on to a router that does not take part in the ordering
	passed                       bool // waiter.Pass has been called; guarded by the lock of the sender's connection

	// Guarded by part.d.mu.
	numbered bool // the ticket has the stream's final number
	late     bool // the sequencer's bid was above that number, so a later stream may have passed first
}

// Enter puts d into the sequencer, which takes over the caller's reference until it calls w.Pass. If d no longer needs a
// position (NeedsPlace), Enter does nothing and returns false. The argument toRouter says that a router is among the
// receivers behind the sequencer. The caller holds the lock of the address.
func (t *Turnstile) Enter(d *Delivery, w waiter, toRouter bool, by *transport.Conn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.part
	if !p.needsPlace() {
		return false
	}
	p.ticket = &ticket{at: t, part: p, waiter: w, toRouter: toRouter}
	p.ticket.Holder, p.ticket.ID = d.from, p.ID()
	t.mu.Lock()
	t.tickets.Enter(&p.ticket.Ticket)
	t.mu.Unlock()
	p.scheduleReview(by)
	return true
}

// Has reports whether the same message is already waiting in the sequencer, having reached the address by another path. If d
// entered too, the message would wait for itself.
func (t *Turnstile) Has(d *Delivery) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return d.part != nil && t.tickets.Has(d.part.ID())
}

// pass hands the part back to its address. The caller holds the lock of the sender's connection.
func (k *ticket) pass(ordered bool) {
	by := k.Holder.Conn()
	k.passed = true
	if k.waiter.Pass(by, ordered) {
		k.part.begin(by)
	}
}

func (t *Turnstile) bid(k *ticket) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tickets.Bid(&k.Ticket)
}

func (t *Turnstile) isDue(k *ticket) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tickets.Due() == &k.Ticket
}

// commit gives k its final number, and reports whether the ticket is late, which means that this sequencer's own bid is
// higher.
func (t *Turnstile) commit(k *ticket, number uint64, by *transport.Conn) (late bool) {
	t.update(by, func() {
		late = t.tickets.Bid(&k.Ticket) > number
		t.tickets.Commit(&k.Ticket, number)
	})
	return late
}

func (t *Turnstile) keep(k *ticket, by *transport.Conn) {
	t.update(by, func() { t.tickets.Keep(&k.Ticket) })
}

func (t *Turnstile) use(k *ticket, by *transport.Conn) {
	t.update(by, func() { t.tickets.Use(&k.Ticket) })
}

// release removes the ticket from its sequencer. It implements orderPlaceholder.
func (k *ticket) release(by *transport.Conn) {
	k.at.update(by, func() { k.at.tickets.Leave(&k.Ticket) })
}

// update runs f under the lock. If another ticket is due as a result, it notifies the incoming link of that ticket's stream.
func (t *Turnstile) update(by *transport.Conn, f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.tickets.Due()
	f()
	if due := t.tickets.Due(); due != nil && due != before {
		due.Holder.post(by, postOrder)
	}
}
