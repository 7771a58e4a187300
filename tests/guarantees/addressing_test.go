package guarantees

import (
	"time"

	"sluice/tests/raw"
)

// A service replies over one anonymous link. A client that takes none of its replies does
// not keep another client from getting its own.
func replies(r *run) {
	const rounds = 4
	r.lossy = true // replies beyond the idle client's quota are released or dropped
	idle, active := r.worker(r.far, "", 0, 0, dynamic), r.worker(r.far, "", 10, 0, dynamic)
	r.await(timeout, "dynamic addresses", func() bool { return idle.source != nil && active.source != nil })
	r.sleep(propagation)
	service := r.readySender(r.near, "")
	service.sendWith(1, raw.To(active.source.Address)) // a service with only one client waits for it
	for range rounds {
		service.sendWith(bySize(r, 1000, 5), raw.To(idle.source.Address))
		service.sendWith(1, raw.To(active.source.Address))
	}
	r.awaitReceived(timeout, 1+rounds, active)
	r.checkOrder(active)
}

// Every subscriber gets every message once and in order, although one of them pauses and
// another leaves.
func multicast(r *run) {
	r.multicast = true
	n := bySize(r, 300, 6)
	fast, pausing := r.worker(r.near, topic, 100, 0), r.worker(r.far, topic, bySize(r, 20, 1), 0)
	departing := r.worker(r.far, topic, 1, r.jobTime())
	s := r.readySender(r.near, topic)
	r.sleep(propagation)
	pausing.become(stopped)
	s.send(n)
	r.sleep(2 * time.Second)
	pausing.become(working)
	departing.leave()
	r.awaitReceived(timeout, 2*n, fast, pausing)
	for _, w := range r.workers {
		r.checkOrder(w)
	}
}

// Established subscribers get the very first messages of a new sender.
func multicastNewSender(r *run) {
	r.multicast = true
	near, far := r.worker(r.near, topic, 10, 0), r.worker(r.far, topic, 10, 0)
	r.sleep(propagation)
	r.readySender(r.near, topic).send(2)
	r.awaitReceived(timeout, 4, near, far)
}

// The fallback receiver gets messages only while there is no other receiver, including
// those that were on their way to one that left.
func fallback(r *run) {
	standby := r.worker(r.near, orders, 10, 0, asFallback)
	s := r.readySender(r.near, orders)
	s.send(1)
	r.awaitReceived(timeout, 1, standby)
	primary := r.worker(r.far, orders, 1, r.jobTime())
	r.sleep(propagation)
	s.send(2)
	r.awaitReceived(timeout, 2, primary)
	primary.leave()
	r.comeAndGo(s, orders)
}
