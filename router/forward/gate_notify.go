package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// When an address loses its last receiver, its senders are drained, and they get credit again with the next receiver. A consumer
// that attaches for each message would so cost two frames for every idle producer. Where messages can wait for the next receiver
// whether or not their sender stays, that is at a work queue or behind a placeholder, clients are therefore notified lazily. A client
// that has found the gate closed is a waiter, and is woken at once. The others find out when they next need credit, or when the gate
// has not moved for a whole sweep.

// quietSweeps is the number of sweeps after which all clients are notified. The first of them may follow the change at once.
const quietSweeps = 2

// moveGate sets the gate when the address gets its first destination or loses its last.
func (a lockedAddress) moveGate(gate uint32, by *transport.Conn) {
	a.senders.gate.Store(gate)
	if a.AwaitsWorkers() {
		a.notifyLazily(by)
	} else {
		a.senders.tell(by)
	}
}

// notifyLazily notifies the waiters, and the senders that are not clients, of a change of the gate. It leaves the other clients to
// notifyIdleSenders.
func (a lockedAddress) notifyLazily(by *transport.Conn) {
	a.notifyNonClients(by)
	if !a.full() {
		a.senders.wakeWaiters(by)
	}
	if a.senders.all.len() > 0 {
		a.ensureWorkers().sweepsToNotify = quietSweeps
	}
}

// notifyNonClients notifies the senders that are routers, brokers or services.
func (a lockedAddress) notifyNonClients(by *transport.Conn) {
	if !a.hadNonClient {
		return
	}
	for r := range a.senders.all.entries {
		if !isClient(r.Peer()) {
			r.GateChanged(by)
		}
	}
}

// notifyIdleSenders is called in each sweep. It notifies all senders once the gate has stopped moving.
func (a lockedAddress) notifyIdleSenders() {
	w := a.workers
	if w.sweepsToNotify == 0 {
		return
	}
	w.sweepsToNotify--
	if w.sweepsToNotify == 0 {
		a.senders.tell(nil)
	}
}

// awaitReceiver makes r, which has found no receiver, a waiter if notifyLazily would otherwise skip it, and reports whether it
// did. It takes the lock of the address.
func (a *Address) awaitReceiver(r *links.Receiver) (added bool) {
	if !isClient(r.Peer()) {
		return false
	}
	la := a.lock()
	defer la.release()
	_, joined := la.senders.all.lookup(r)
	_, waits := la.senders.waiters[r]
	notifiedLazily := la.AwaitsWorkers() || la.placeholder() != nil
	if !joined || waits || !notifiedLazily {
		return false
	}
	la.senders.addWaiter(r)
	return true
}
