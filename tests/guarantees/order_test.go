package guarantees

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// Sizes around every limit that decides how a message crosses between routers.
var orderSizes = []int{5000, 70_000, 128<<10 - 120, 128<<10 - 60, 128 << 10, 160 << 10, 300 << 10}

var orderPaths = []path{
	{name: "interiors", routers: []string{"A", "B", "C"}},
	{name: "edge-up", routers: []string{"E", "A"}},
	{name: "edge-down", routers: []string{"A", "E"}},
	{name: "edge-to-edge", routers: []string{"E1", "A", "B", "E2"}},
}

// TestOrder checks that one sender's messages stay in order whatever their sizes. The cells of a scenario
// take turns with the kind of sender, the settlement, the round-trip time and the bottleneck.
func TestOrder(t *testing.T) {
	slow.Matrix(t, 5)
	scenarios := []struct {
		name string
		run  func(*fixture)
	}{{"Fast", orderFast}, {"Slow", orderSlow}, {"Batches", orderBatches}}
	rng := rand.New(rand.NewPCG(1, 1))
	for _, s := range scenarios {
		for _, p := range orderPaths {
			p.configure, p.exchangeAt = withAddressKinds(0), p.routers[(len(p.routers)-1)/2]
			for _, k := range addressKinds {
				f := fixture{addressKind: k, anonymous: rng.IntN(2) == 0 && !k.fallback, bottleneck: pick(rng, bottlenecks)}
				c := cell{path: p, size: small, presettled: rng.IntN(2) == 0, rtt: pick(rng, []time.Duration{0, 60 * time.Millisecond})}
				name := fmt.Sprintf("%s/%s/%s/%dms", s.name, p.name, f.cellName(c), c.rtt.Milliseconds())
				t.Run(name, func(t *testing.T) { f.execute(t, c, s.run) })
			}
		}
	}
}

// sendMixed sends small messages with one of each of the sizes between them, and returns their number.
func (f *fixture) sendMixed(s *sender, sizes []int) (n int) {
	rng := rand.New(rand.NewPCG(uint64(len(f.Name())), uint64(len(f.senders))))
	for _, i := range rng.Perm(len(sizes)) {
		n += f.offer(s, rng.IntN(8), 100, traits{}).count + f.offer(s, 1, sizes[i], traits{}).count
	}
	return n + f.offer(s, 3, 100, traits{}).count
}

// receivers attaches the receiver of the kind, and its sibling.
func (f *fixture) receivers(prefetch int) []*worker {
	if f.fallback {
		f.worker(f.far, f.source, prefetch, 0, asFallback)
	} else {
		f.worker(f.far, f.source, prefetch, 0)
	}
	if f.sibling != "" {
		f.worker(f.far, f.sibling, prefetch, 0)
	}
	f.sleep(propagation + f.rtt)
	return f.workers
}

// wantInOrder waits until each worker has n messages, and checks their order.
func (r *run) wantInOrder(n int, workers ...*worker) {
	r.Helper()
	for _, w := range workers {
		r.awaitReceived(timeout, n, w)
		r.checkOrder(w)
	}
}

// The second round begins while the first has no outcomes, and the third after them.
func orderFast(f *fixture) {
	workers, s := f.receivers(100), f.newSender()
	n := f.sendMixed(s, orderSizes[:4])
	f.sleep(f.rtt / 2)
	n += f.sendMixed(s, orderSizes[4:])
	f.wantInOrder(n, workers...)
	f.sleep(tick + f.rtt)
	f.wantInOrder(n+f.sendMixed(s, orderSizes[5:6]), workers...)
}

// Small messages fill the queues on the way before the first large one comes.
func orderSlow(f *fixture) {
	f.attachReceivers()
	s := f.newSender()
	n := f.offer(s, 40, 15_000, traits{}).count + f.sendMixed(s, orderSizes[3:])
	f.sleep(time.Second)
	f.slow.throttle(10 * time.Millisecond)
	f.sleep(time.Second)
	f.resume()
	f.wantInOrder(n, f.workers...)
}

// Nothing waits for an outcome: the receivers settle only when they have all messages.
func orderBatches(f *fixture) {
	workers, s := f.receivers(500), f.newSender()
	for _, w := range workers {
		w.become(stopped)
	}
	f.wantInOrder(f.sendMixed(s, []int{160 << 10, 140 << 10}), workers...)
}

// TestOrderThroughBroker sends to a queue by auto-links.
func TestOrderThroughBroker(t *testing.T) {
	p := paths[slices.IndexFunc(paths, func(p path) bool { return p.name == "auto-link" })]
	for _, c := range []cell{{path: p, size: small}, {path: p, size: small, presettled: true, rtt: 60 * time.Millisecond}} {
		t.Run(c.name(), func(t *testing.T) {
			fixture{addressKind: addressKinds[0]}.execute(t, c, orderFast)
		})
	}
}

// More senders than an address has stream links keep their order, also if the receiver settles nothing
// until it has all messages.
func TestOrderOfManySenders(t *testing.T) {
	for i, p := range orderPaths {
		c := cell{path: p, size: small, rtt: time.Duration(i%2) * 60 * time.Millisecond}
		t.Run(c.name(), func(t *testing.T) {
			fixture{addressKind: addressKinds[0]}.execute(t, c, func(f *fixture) {
				w, n := f.receivers(2000)[0], 0
				w.become(stopped)
				for range 100 {
					f.sender(f.near, jobs)
				}
				for _, s := range f.senders {
					n += f.offer(s, 2, 100, traits{}).count + f.offer(s, 1, 140<<10, traits{}).count + f.offer(s, 2, 100, traits{}).count
				}
				f.wantInOrder(n, w)
			})
		})
	}
}

// With workers at two routers, each of which takes all that it is sent, no message changes hands.
func TestOrderAmongWorkers(t *testing.T) {
	for _, p := range orderPaths {
		c := cell{path: p, size: small, rtt: 20 * time.Millisecond}
		t.Run(c.name(), func(t *testing.T) {
			fixture{addressKind: addressKinds[0]}.execute(t, c, func(f *fixture) {
				near, far := f.worker(f.near, jobs, 1, time.Second), f.receivers(10)[1]
				s := f.newSender()
				n := f.sendMixed(s, orderSizes) + f.sendMixed(s, orderSizes[5:])
				f.awaitReceived(timeout, n, near, far)
				f.checkOrder(far)
			})
		})
	}
}

// An aborted message does not let later ones overtake those before it.
func TestOrderAfterAbort(t *testing.T) {
	bubble.StreamAll(t)
	for _, p := range orderPaths {
		p.configure = withAddressKinds(0)
		t.Run(p.name, func(t *testing.T) {
			fixture{addressKind: addressKinds[0], bottleneck: slowWindow}.execute(t, cell{path: p, size: small}, func(f *fixture) {
				f.attachReceivers()
				s := f.newSender()
				n := f.block(s).count + f.send(s, 1, 160<<10, traits{}).count + f.send(s, 2, 100, traits{}).count
				s.stallAt = 140 << 10
				f.send(s, 1, 2<<20, traits{})
				f.sleep(time.Second)
				s.abortDelivery()
				s.stallAt = 0
				f.sleep(tick)
				n += f.send(s, 3, 100, traits{}).count
				f.resume()
				f.wantInOrder(n, f.workers...)
			})
		})
	}
}

// Small messages that follow a large one over a long path get their windows as they would without it.
func TestOrderKeepsThroughput(t *testing.T) {
	const n = 8000 // more than 30 times the first credit
	for i, p := range orderPaths[:3] {
		for j, address := range []string{jobs, topic} {
			c := cell{path: p, size: small, presettled: (i+j)%2 == 1, rtt: 100 * time.Millisecond}
			t.Run(address+"/"+c.name(), func(t *testing.T) {
				executeWithoutLedger(t, c, func(r *run) {
					w := r.worker(r.far, address, plenty, 0)
					r.sleep(propagation)
					s := r.readySender(r.near, address)
					s.enqueue(1, newTemplate(nil, streamed.bytes))
					s.send(n)
					r.awaitReceived(15*c.rtt, 1+n, w)
					r.checkOrder(w)
				})
			})
		}
	}
}

// streamLinks counts a router's stream links that are in use.
func streamLinks(r *bubble.Router) (n int) {
	for _, t := range r.Inside().Network.Status().Neighbors[0].Trunks {
		all, idle := t.Way().StreamLinks()
		n += all - idle
	}
	return n
}

// withStreamLinks is a path whose connection has so many stream links.
func withStreamLinks(n int, stallTimeout time.Duration) cell {
	return cell{size: small, rtt: 20 * time.Millisecond, path: path{routers: []string{"A", "B"}, configure: func(o *bubble.Options) {
		o.Limits.MaxSessions = 12 + 2*n
		for i := range o.Addresses {
			o.Addresses[i].StallTimeout = stallTimeout
		}
	}}}
}

// Senders that never run out of small messages give their stream links up when others need them.
func TestOrderWhenStreamLinksAreTaken(t *testing.T) {
	bubble.StreamAll(t)
	const links = 4
	executeWithoutLedger(t, withStreamLinks(links, 20*time.Second), func(r *run) {
		for i := range links + 1 {
			r.worker(r.far, fmt.Sprint(jobs, "/", i), 100, 0)
		}
		r.sleep(propagation)
		large, flowing := newTemplate(nil, streamed.bytes), true
		for i := range links {
			s := r.readySender(r.near, fmt.Sprint(jobs, "/", i))
			s.enqueue(1, large)
			var trickle func()
			trickle = func() {
				if flowing {
					s.send(1)
					r.after(r.rtt/4, trickle)
				}
			}
			trickle()
		}
		defer func() { flowing = false }()
		r.sleep(time.Second)
		if n := streamLinks(r.near.router); n != links {
			r.Fatalf("%d stream links are in use, want %d", n, links)
		}
		r.readySender(r.near, fmt.Sprint(jobs, "/", links)).enqueue(1, large)
		r.awaitReceived(10*r.rtt, 1, r.workers[links])
		flowing = false
		for i, s := range r.senders {
			r.wantInOrder(s.sent+len(s.backlog), r.workers[i])
		}
	})
}

// A message that gets no stream link within the stall timeout is rejected, and the small ones behind it go on.
func TestStreamWithoutLinkIsRejected(t *testing.T) {
	bubble.StreamAll(t)
	const links, stallTimeout = 4, 5 * time.Second
	for _, bytes := range []int{streamed.bytes, 4 << 20} {
		for _, address := range []string{orders, topic} {
			t.Run(fmt.Sprint(address, "/", bytes), func(t *testing.T) {
				executeWithoutLedger(t, withStreamLinks(links, stallTimeout), func(r *run) {
					w := r.worker(r.far, address, 100, 0)
					r.occupyStreamLinks(links)
					s, large := r.readySender(r.near, address), batch{newTemplate(nil, bytes), 1}
					s.send(2)
					s.enqueue(1, large.template)
					s.send(3)
					r.sleep(stallTimeout - time.Second)
					if len(w.received) != 2 {
						r.Fatalf("received %d messages before the timeout, want 2", len(w.received))
					}
					r.awaitReceived(3*time.Second, 5, w)
					r.checkOrder(w)
					if m := large.in(r.messages)[0]; m.outcome != messaging.StateRejected {
						r.Errorf("the large message is %v, want rejected", m.outcome)
					}
				})
			})
		}
	}
}

// occupyStreamLinks sends n large messages over the last hop, which get no outcomes.
func (r *run) occupyStreamLinks(n int) {
	from := site{router: r.routers[len(r.routers)-2]}
	for i := range n {
		to := fmt.Sprint(jobs, "/", i)
		idle := r.worker(r.far, to, 1, time.Hour)
		r.sleep(propagation)
		r.readySender(from, to).enqueue(1, newTemplate(nil, streamed.bytes))
		r.awaitReceived(timeout, 1, idle)
	}
}

// A pre-settled message that gets no stream link counts as one loss, at whichever router that happens.
func TestStreamWithoutLinkIsCountedOnce(t *testing.T) {
	bubble.StreamAll(t)
	const links, stallTimeout = 4, 5 * time.Second
	first := withStreamLinks(links, stallTimeout)
	transit := first
	transit.path.routers = []string{"A", "B", "C"}
	for name, c := range map[string]cell{"first": first, "transit": transit} {
		for _, bytes := range []int{streamed.bytes, 4 << 20} {
			for _, address := range []string{orders, topic} {
				t.Run(fmt.Sprint(name, "/", address, "/", bytes), func(t *testing.T) {
					executeWithoutLedger(t, c, func(r *run) {
						r.worker(r.far, address, 100, 0)
						r.occupyStreamLinks(links)
						r.presettled = true
						r.readySender(r.near, address).enqueue(1, newTemplate(nil, bytes))
						r.sleep(30 * time.Second) // in transit, the default stall timeout may apply
						if r.tally().dropped != 1 {
							r.Errorf("dropped %v, want one message", r.drops())
						}
					})
				})
			}
		}
	}
}
