package forward

import "sluice/amqp/transport"

// An Interest counts as a sender of an address, for anonymous links. An edge router hears of receivers elsewhere only
// while the address has a sender.
type Interest struct {
	Address  *Address
	changed  func()
	fallback *Interest // nil unless Discover has found one
}

// NewInterest takes over an address that has been acquired. Changed is called under any locks; see Await.
func NewInterest(a *Address, changed func()) *Interest {
	i := &Interest{Address: a, changed: changed}
	i.count(1)
	return i
}

func (i *Interest) count(n int32) {
	a := i.Address.lock()
	defer a.mu.Unlock()
	delete(a.senders.waiters, i)
	a.announceSenders(n)
}

// Discover is called once by whoever needs HasReceiver. At an edge router, the answer is then provisional until the
// interior router has given its own.
func (i *Interest) Discover() {
	a := i.Address
	if f := a.fallback(); f != nil {
		i.fallback = NewInterest(f, i.changed) // which lasts as long as a
		i.fallback.Discover()
	}
	la := a.lock()
	defer la.mu.Unlock()
	if !la.discovering() { // a series of them must not prolong the wait
		la.discover(true)
	}
	la.activateIfWaiting()
}

// Await has the next change of the address's gate reported.
func (i *Interest) Await() {
	if i.fallback != nil {
		i.fallback.Await()
	}
	a := i.Address
	la := a.lock()
	defer la.mu.Unlock()
	if la.senders.waiters == nil {
		la.senders.waiters = make(map[waiter]struct{})
	}
	la.senders.waiters[i] = struct{}{}
}

// GateChanged implements waiter.
func (i *Interest) GateChanged(*transport.Conn) { i.changed() }

// Close gives the address up.
func (i *Interest) Close() {
	if i.fallback != nil {
		i.fallback.count(-1)
	}
	i.count(-1)
	i.Address.Forsake()
}
