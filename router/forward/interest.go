package forward

import "sluice/amqp/transport"

// An Interest counts as a sender of an address, for anonymous links. An edge router hears of receivers elsewhere only
// while the address has a sender.
type Interest struct {
	Address *Address
	changed func()
}

// NewInterest takes over an address that has been acquired. Changed is called under any locks; see Await.
func NewInterest(a *Address, changed func()) *Interest {
	i := &Interest{a, changed}
	i.count(1)
	return i
}

func (i *Interest) count(n int32) {
	a := i.Address
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.senders.waiters, i)
	a.announceSenders(n)
}

// Await has the next change of the address's gate reported.
func (i *Interest) Await() {
	a := i.Address
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.senders.waiters == nil {
		a.senders.waiters = make(map[waiter]struct{})
	}
	a.senders.waiters[i] = struct{}{}
}

// GateChanged implements waiter.
func (i *Interest) GateChanged(*transport.Conn) { i.changed() }

// Close gives the address up.
func (i *Interest) Close() {
	i.count(-1)
	i.Address.Forsake()
}
