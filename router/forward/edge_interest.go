package forward

import "sluice/amqp/transport"

// An Interest counts as a sender of an address, on behalf of a user that has no link attached to it, such as an anonymous
// link. That is needed because an edge router learns of remote receivers only while the address has a sender.
//
// The methods Discover, Await and Close take the lock of the address. An Interest has no lock for its own fields.
type Interest struct {
	Address  *Address
	changed  func()    // called after Await
	fallback *Interest // the Interest in the fallback address; nil unless Discover has found one
}

// NewInterest returns an Interest in a, and takes over the reference that the caller has acquired from the address table.
// After each call of Await, changed may be called under any locks.
func NewInterest(a *Address, changed func()) *Interest {
	i := &Interest{Address: a, changed: changed}
	i.count(1)
	return i
}

// count adds n to the number of the address's senders, and cancels a pending Await.
func (i *Interest) count(n int32) {
	a := i.Address.lock()
	defer a.release()
	delete(a.senders.waiters, i)
	a.announceSenders(n)
}

// Discover must be called once by a user that needs Address.HasReceiver. At an edge router, the result of HasReceiver is
// then provisional until the interior router has answered. Discover also covers the fallback address.
func (i *Interest) Discover() {
	a := i.Address
	if f := a.fallback(); f != nil {
		i.fallback = NewInterest(f, i.changed) // f lives as long as a, so it needs no reference of its own
		i.fallback.Discover()
	}
	la := a.lock()
	defer la.release()
	if !la.discovering() { // a series of Interests must not prolong the wait
		la.discover(true)
	}
	la.activateIfWaiting(nil)
}

// Await requests a call of changed at the next change of the credit gate (the state that says whether senders get credit) of
// the address or its fallback, or at the end of the wait that Discover has started. While an address is full, its call is
// postponed.
func (i *Interest) Await() {
	if i.fallback != nil {
		i.fallback.Await()
	}
	a := i.Address
	la := a.lock()
	defer la.release()
	la.senders.addWaiter(i)
}

// GateChanged implements waiter.
func (i *Interest) GateChanged(*transport.Conn) { i.changed() }

// Close ends the Interest, and releases its reference to the address.
func (i *Interest) Close() {
	if i.fallback != nil {
		i.fallback.count(-1)
	}
	i.count(-1)
	i.Address.Forsake()
}
