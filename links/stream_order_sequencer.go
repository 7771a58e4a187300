package links

import (
	"sluice/amqp/transport"
	"sluice/links/internal/totalorder"
)

// A Turnstile is where ordered streams wait before they are queued for the receivers of one address. They
// count as unbound there, and so hold their incoming links. The zero value is empty.
type Turnstile struct {
	mu      mutex[Turnstile] // guards tickets
	tickets totalorder.Turnstile[*Receiver]
}

// A waiter is what an address does with a delivery that it has left at its turnstile. The methods are called
// under the lock of the sender's connection.
type waiter interface {
	// Pass takes the delivery back. With ordered it has its turn; otherwise it is complete or aborted. Pass
	// reports whether the next stream may follow at once, rather than when a receiver has begun this one.
	Pass(by *transport.Conn, ordered bool) (done bool)
	// Recall lets a delivery that has passed, and still waits for a receiver, go anywhere. With giveBack, one
	// elsewhere is free.
	Recall(by *transport.Conn, giveBack bool)
}

// A ticket is the place of one part of a stream.
type ticket struct {
	totalorder.Ticket[*Receiver] // guarded by at.mu
	at                           *Turnstile
	part                         *streamPart
	waiter                       waiter
	toRouter                     bool // it goes on to a router that does not take part
	passed                       bool // guarded by the lock of the sender's connection

	// Guarded by the lock of the delivery.
	numbered bool
	late     bool // a later stream has had its number here first
}

// Enter takes the caller's reference to d until w.Pass. It returns false, and does not, if d needs no place
// any more. ToRouter says that a router is among its receivers. Enter is called under the lock of the address.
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
	p.changed(by)
	return true
}

// Has reports whether the same message waits already, having come another way. It would wait for itself.
func (t *Turnstile) Has(d *Delivery) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return d.part != nil && t.tickets.Has(d.part.ID())
}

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

func (t *Turnstile) commit(k *ticket, number uint64, by *transport.Conn) (late bool) {
	t.change(by, func() {
		late = t.tickets.Bid(&k.Ticket) > number
		t.tickets.Commit(&k.Ticket, number)
	})
	return late
}

func (t *Turnstile) keep(k *ticket, by *transport.Conn) {
	t.change(by, func() { t.tickets.Keep(&k.Ticket) })
}

func (t *Turnstile) use(k *ticket, by *transport.Conn) {
	t.change(by, func() { t.tickets.Use(&k.Ticket) })
}

func (k *ticket) release(by *transport.Conn) {
	k.at.change(by, func() { k.at.tickets.Leave(&k.Ticket) })
}

// change tells the stream that becomes due by f.
func (t *Turnstile) change(by *transport.Conn, f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.tickets.Due()
	f()
	if due := t.tickets.Due(); due != nil && due != before {
		due.Holder.post(by, postOrder)
	}
}
