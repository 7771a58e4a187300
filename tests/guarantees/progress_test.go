package guarantees

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// grantingOnce attaches a worker that sends no flow after its first, and so wakes nothing up.
func (r *run) grantingOnce(at site, address string, options ...func(*messaging.Source)) *worker {
	w := r.worker(at, address, 0, 0, options...)
	r.await(timeout, w.name+" to attach", w.open)
	w.grant(1<<20, false)
	return w
}

// Messages that wait for room at a wildcard's only receiver go on when they become copies.
func TestWildcardResumesAfterAPause(t *testing.T) {
	for name, endSole := range map[string]func(*run, *sender){
		"larger message": func(_ *run, s *sender) {
			s.size = 20_000
			s.send(1)
		},
		"second receiver": func(r *run, _ *sender) { r.grantingOnce(r.far, events+"/#") },
	} {
		for _, p := range paths[:5] {
			c := cell{path: p, size: size{"one frame", 15_000}}
			t.Run(name+"/"+c.name(), func(t *testing.T) {
				execute(t, c, func(r *run) {
					r.multicast = true
					w := r.grantingOnce(site{router: r.far.router, socketBytes: 64 << 10}, events+"/#")
					r.sleep(propagation)
					w.conn.throttled = true
					s := r.readySender(r.near, event)
					s.send(65)
					r.sleep(time.Second)
					endSole(r, s)
					r.sleep(time.Second)
					w.conn.throttled = false
					w.conn.wake.Broadcast()
					r.awaitReceived(timeout, s.sent, w)
					r.checkOrder(w)
				})
			})
		}
	}
}

// Each router of a ring fills its windows to both neighbours before anything arrives.
func TestMulticastDrainsInARing(t *testing.T) {
	slow.Matrix(t, 5)
	for _, c := range []struct {
		routers        int
		target, source string
	}{{4, topic, topic}, {5, topic, topic}, {6, event, events + "/#"}, {7, topic, topic}} {
		ring := path{name: fmt.Sprint("ring-of-", c.routers), routers: []string{"A", "B", "C", "D", "F", "G", "H"}[:c.routers], ring: true}
		t.Run(ring.name, func(t *testing.T) {
			execute(t, cell{path: ring, size: small, rtt: 100 * time.Millisecond}, func(r *run) {
				r.multicast = true
				for _, router := range r.routers {
					r.grantingOnce(site{router: router}, c.source)
				}
				r.sleep(3 * propagation)
				for _, router := range r.routers {
					for range 5 {
						r.readySender(site{router: router}, c.target)
					}
				}
				for _, s := range r.senders {
					s.send(250)
				}
				for _, w := range r.workers {
					r.awaitEachOnce(250*len(r.senders), w)
					r.checkOrder(w)
				}
			})
		})
	}
}

// What waits for a fallback goes to every receiver of the multicast address when the fallback leaves,
// also a message that is still arriving.
func TestFallbackReturnsToMulticast(t *testing.T) {
	p := paths[0]
	p.configure = func(o *bubble.Options) { o.Addresses[2].Distribution = config.Multicast }
	for _, c := range []cell{{path: p, size: small}, {path: p, size: small, presettled: true}, {path: p, size: size{"large", 2 << 20}}} {
		t.Run(c.name(), func(t *testing.T) {
			execute(t, c, func(r *run) {
				r.multicast = true
				fallback, n := r.worker(r.far, orders, 0, 0, asFallback), bySize(r, 300, 2)
				r.readySender(r.near, orders).send(n)
				r.sleep(time.Second)
				first, second := r.grantingOnce(r.far, orders), r.grantingOnce(r.far, orders)
				r.sleep(time.Second)
				fallback.leave()
				r.awaitEachOnce(n, first)
				r.awaitEachOnce(n, second)
			})
		})
	}
}

// The second of two messages fills the session while it waits for the first, which therefore times out.
func TestStreamsOfOneSessionDoNotWaitForEachOther(t *testing.T) {
	bubble.StreamAll(t)
	for _, address := range []string{jobs, topic} {
		t.Run(address, func(t *testing.T) {
			execute(t, cell{path: paths[0], size: size{"above the overflow", 40 << 20}}, func(r *run) {
				r.lossy = true
				w, first := r.grantingOnce(r.far, address), r.readySender(r.near, address)
				second := r.senderOn(first.session.attach(amqptest.Sending("second", 1, address)))
				first.stallAt = 1 << 20
				first.send(1)
				r.sleep(time.Second)
				second.send(1)
				r.sleep(time.Second)
				first.stallAt = 0
				first.conn.wake.Broadcast()
				r.await(timeout, "both outcomes", func() bool { return !first.waiting() && !second.waiting() })
				if m := r.messages[0]; m.outcome != messaging.StateRejected || !bytes.Contains(m.outcomeRaw, []byte("separate sessions")) {
					r.Errorf("the first message has the outcome %v %q, want a rejection with the remedy", m.outcome, m.outcomeRaw)
				}
				r.awaitEachOnce(1, w)
			})
		})
	}
}
