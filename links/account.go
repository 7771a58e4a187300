package links

import (
	"sluice/amqp/transport"
	"sluice/buffers"
)

// An account is stage three: the bytes that are bound to one outlet, or to one stream, and
// have not left. At the high mark it holds every incoming link that brings more of them,
// and at the low mark it lets them go. Either mark may be passed by one frame.
type account struct {
	budget buffers.Budget
	outlet *Outlet // to be told of the low mark; nil for the bytes of one stream

	mu     mutex[account]         // guards the fields below
	held   map[*Receiver]struct{} // nil while there are none
	closed bool
}

// hold holds r until the low mark. It returns false if that has just been reached, or if r
// is held already.
func (a *account) hold(r *Receiver) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, is := a.held[r]; is || a.closed || !a.budget.Over() {
		return false
	}
	if a.held == nil {
		a.held = make(map[*Receiver]struct{}, 1)
	}
	a.held[r] = struct{}{}
	return true
}

// holds tells whether the account holds r.
func (a *account) holds(r *Receiver) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, is := a.held[r]
	return is
}

// letGo lets r go before the low mark. That is for two cases. In one, nobody takes more of
// the message that r brings. In the other, that message is being written, and r has its next
// bytes. Then the account is full of messages behind it, which cannot be written before it
// is complete: if r were held, all of them would wait for ever. The next frame that r adds
// holds it again.
func (a *account) letGo(r *Receiver, by *transport.Conn) {
	a.mu.Lock()
	_, was := a.held[r]
	delete(a.held, r)
	a.mu.Unlock()
	if was {
		r.post(by, postRelease)
	}
}

// letAllGo lets all links go that the account holds.
func (a *account) letAllGo(by *transport.Conn) {
	a.mu.Lock()
	held := a.held
	a.held = nil
	a.mu.Unlock()
	for r := range held {
		r.post(by, postRelease)
	}
}

// uncharge takes n bytes off. At the low mark the links that were held are let go, and the
// address is told that there is room.
func (a *account) uncharge(n int64, by *transport.Conn) {
	if n == 0 || !a.budget.Credit(n) {
		return
	}
	a.letAllGo(by)
	if a.outlet != nil {
		a.outlet.tellRoom(by)
	}
}

// close lets all links go, and holds none any more.
func (a *account) close(by *transport.Conn) {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	a.letAllGo(by)
}

// open sets the marks. O, if not nil, is told of the low mark.
func (a *account) open(b *Budgets, o *Outlet) {
	a.budget.High, a.budget.Low, a.outlet = b.OutgoingHigh, b.OutgoingLow, o
}
