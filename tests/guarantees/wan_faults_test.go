package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A topology lists connections as "connector-listener", each with an RTT of 100 ms. Those written
// with = use the link under test. IDs of edge routers start with E.
type topology struct {
	name, near, far, connections string
}

// singlePaths have no way around the link under test.
var singlePaths = []topology{
	{"interiors", "A", "B", "A=B"},
	{"chain", "A", "D", "A-B C=B C-D"},
	{"edge-up", "E", "A", "E=A"},
	{"edge-down", "B", "E", "B-A E=A"},
}

type faultRun struct {
	*run
	link   *bubble.Link
	cables []*bubble.Cable // over link
	mesh   *bubble.Mesh
}

// execute runs a scenario with default limits and idle timeouts between the routers.
func (top topology) execute(t *testing.T, c cell, bandwidth int64, helloMaxAge time.Duration, scenario func(faultRun)) {
	synctest.Test(t, func(t *testing.T) {
		c.rtt = 100 * time.Millisecond
		o := c.path.options()
		o.Limits.IdleTimeout = config.RouterIdleTimeout
		o.Configure = func(c *config.Config) {
			c.Router.HelloMaxAge = helloMaxAge
			for i := range c.Listeners {
				if l := &c.Listeners[i]; !l.Role.BetweenRouters() {
					l.IdleTimeout = 0
				}
			}
		}
		r := faultRun{
			run:  &run{T: t, cell: c, violations: map[string]*violation{}},
			link: &bubble.Link{RTT: c.rtt, Bandwidth: bandwidth}, mesh: bubble.NewMesh(t, o),
		}
		for connection := range strings.FieldsSeq(top.connections) {
			r.connect(o, connection)
		}
		r.mesh.SetLink(r.link) // for reconnects
		r.near, r.far = r.site(top.near), r.site(top.far)
		if c.path.broker != nil {
			r.locked(func() { r.startBroker(r.far) })
		}
		r.mesh.Settle()
		r.mu.Lock()
		defer r.mu.Unlock()
		defer func() {
			r.disconnect()
			for _, cable := range r.cables {
				r.unlocked(cable.Cut)
			}
		}()
		defer r.reportViolations()
		r.start = time.Now()
		scenario(r)
	})
}

func (r *faultRun) site(id string) site { return site{router: r.mesh.Router(id)} }

func (r *faultRun) connect(o bubble.Options, connection string) {
	from, to, tested := connection[:1], connection[2:], connection[1] == '='
	for _, id := range []string{from, to} {
		switch {
		case slices.ContainsFunc(r.routers, func(x *bubble.Router) bool { return x.ID == id }):
		case id == "E":
			r.routers = append(r.routers, r.mesh.AddEdge(o, id))
		default:
			r.routers = append(r.routers, r.mesh.Add(o, id))
		}
	}
	if r.mesh.SetRTT(r.rtt); tested {
		r.mesh.SetLink(r.link)
	}
	var cable *bubble.Cable
	if from == "E" {
		cable = r.mesh.Router(from).Join(r.mesh.Router(to))
	} else {
		cable = r.mesh.Join(to, from, 1)
	}
	if tested {
		r.cables = append(r.cables, cable)
	}
	time.Sleep(time.Second) // an edge router uses the uplink that opens first
}

// steady sends at a fixed rate, and returns the longest time in which the worker received nothing.
func (r *faultRun) steady(s *sender, w *worker, d time.Duration) (gap time.Duration) {
	last, count := time.Now(), len(w.received)
	for end := time.Now().Add(d); time.Now().Before(end); {
		s.send(1)
		r.sleep(bySize(r.run, 50*time.Millisecond, time.Second))
		if gap = max(gap, time.Since(last)); len(w.received) > count {
			last, count = time.Now(), len(w.received)
		}
	}
	return gap
}

func (r *faultRun) checkOrder(w *worker) {
	r.Helper()
	for i := 1; i < len(w.received) && r.size.bytes < streamed.bytes; i++ {
		if w.received[i].number < w.received[i-1].number {
			r.Fatalf("out of order: %v", w.received[max(i-4, 0):min(i+4, len(w.received))])
		}
	}
}

func TestSlowLink(t *testing.T) {
	slow.Test(t)
	slow.Matrix(t, 5)
	const bandwidth = 256_000
	const limit = 500*time.Millisecond + 64<<10*8*time.Second/bandwidth
	for _, top := range singlePaths {
		for _, bulk := range []size{{"10KiB", 10 << 10}, {"1MiB", 1 << 20}} {
			for _, anonymous := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/anonymous=%v", top.name, bulk.name, anonymous), func(t *testing.T) {
					top.execute(t, cell{size: bulk}, bandwidth, 0, func(r faultRun) {
						w, other := r.worker(r.far, jobs, 1000, 0), r.worker(r.far, "other", 10, 0)
						r.sleep(propagation)
						sender := func(address string, bytes int) func(n int, priority uint8) {
							s := r.readySender(r.near, map[bool]string{false: address}[anonymous])
							s.size = bytes
							return func(n int, priority uint8) {
								m := withPriority(priority)
								m.Properties = &messaging.Properties{To: address}
								s.sendWith(n, m)
							}
						}
						sendBulk, sendSmall := sender(jobs, bulk.bytes), sender("other", small.bytes)
						count, start := 2<<20/bulk.bytes, time.Now()
						sendBulk(count, 4)
						for i := range 10 {
							r.sleep(3 * time.Second)
							sendSmall(2, []uint8{9, 4}[i%2])
							r.awaitReceived(limit, 2*(i+1), other)
						}
						r.awaitReceived(2<<20*8*time.Second/(bandwidth*9/10)-time.Since(start), count, w)
						r.checkOrder(w)
						r.windDown()
						r.checkLedger()
					})
				})
			}
		}
	}
}

func TestSlowLinkServesLowPriorities(t *testing.T) {
	for _, top := range singlePaths {
		t.Run(top.name, func(t *testing.T) {
			top.execute(t, cell{size: size{"2KiB", 2 << 10}}, 256_000, 0, func(r faultRun) {
				w, other := r.worker(r.far, jobs, 1000, 0), r.worker(r.far, "other", 10, 0)
				r.sleep(propagation)
				high, low := r.readySender(r.near, ""), r.readySender(r.near, "")
				send := func(s *sender, n int, priority uint8, to string) {
					m := withPriority(priority)
					m.Properties = &messaging.Properties{To: to}
					s.sendWith(n, m)
				}
				send(high, 1000, 5, jobs) // a minute's worth
				r.sleep(3 * time.Second)
				send(low, 3, 4, "other")
				r.awaitReceived(15*time.Second, 3, other)
				r.awaitReceived(2*time.Minute, 1000, w)
				r.checkOrder(w)
				r.checkOrder(other)
				r.windDown()
				r.checkLedger()
			})
		})
	}
}

// eachFlow runs a scenario on pre-settled traffic of each kind.
func eachFlow(t *testing.T, tops []topology, scenario func(faultRun, *sender, *worker)) {
	named := func(name string) path {
		return paths[slices.IndexFunc(paths, func(p path) bool { return p.name == name })]
	}
	for _, top := range tops {
		for _, flow := range []struct {
			name, address string
			path          path
		}{{"balanced", jobs, path{}}, {"multicast", topic, path{}}, {"link-route", jobs, named("link-route")}} {
			for _, size := range []size{small, streamed} {
				t.Run(top.name+"/"+flow.name+"/"+size.name, func(t *testing.T) {
					top.execute(t, cell{path: flow.path, size: size, presettled: true}, 0, 0, func(r faultRun) {
						w := r.worker(r.far, flow.address, 1000, 0)
						r.sleep(propagation)
						s := r.readySender(r.near, flow.address)
						r.steady(s, w, 2*time.Second)
						scenario(r, s, w)
					})
				})
			}
		}
	}
}

func TestStallLosesNothing(t *testing.T) {
	slow.Test(t)
	slow.Matrix(t, 5)
	tops := append([]topology{{"parallel", "A", "B", "A=B A=B"}, {"both-uplinks", "E", "A", "A-B E=A E=B"}}, singlePaths...)
	eachFlow(t, tops, func(r faultRun, s *sender, w *worker) {
		r.link.Stall(10 * time.Second)
		r.steady(s, w, 11*time.Second)
		r.await(5*time.Second, "the backlog", func() bool { return len(s.backlog) == 0 && len(w.received) == len(r.messages) })
		r.checkOrder(w)
		r.windDown()
		r.checkLedger()
	})
}

func TestDeadConnectionCountsLosses(t *testing.T) {
	slow.Test(t)
	slow.Matrix(t, 5)
	upstream := []topology{singlePaths[0], singlePaths[2], {"standby", "E", "B", "A-B E=A E-B"}}
	for name, c := range map[string]struct {
		tops  []topology
		stall func(*bubble.Link, time.Duration)
	}{"both directions": {singlePaths, (*bubble.Link).Stall}, "upstream": {upstream, (*bubble.Link).StallUpstream}} {
		t.Run(name, func(t *testing.T) {
			eachFlow(t, c.tops, func(r faultRun, s *sender, w *worker) {
				c.stall(r.link, time.Hour)
				r.steady(s, w, 5*time.Second)
				r.sleep(config.RouterIdleTimeout)
				s.close() // which ends the wait of the messages that had not left
				r.sleep(2 * sweepInterval)
				// A message whose outcome was lost counts too.
				if n := r.tally(); n.lost == 0 || n.dropped < n.lost || n.dropped > len(r.messages) {
					r.Errorf("%d lost, %d counted: %s", n.lost, n.dropped, r.status())
				}
			})
		})
	}
}

func TestFailover(t *testing.T) {
	slow.Test(t)
	slow.Matrix(t, 5)
	for _, c := range []struct {
		topology
		helloMaxAge, limit time.Duration
	}{
		{topology{"triangle", "A", "B", "A=B A-C C-B"}, 0, 4 * time.Second},
		{topology{"distant-triangle", "S", "B", "S-A A=B A-C C-B"}, 0, 4 * time.Second},
		{topology{"edge-up", "E", "B", "A-B E=A E-B"}, 0, 4 * time.Second},
		{topology{"edge-up-quick", "E", "B", "A-B E=A E-B"}, time.Second + time.Second/2, 2500 * time.Millisecond},
		{topology{"edge-up-patient", "E", "B", "A-B E=A E-B"}, 6 * time.Second, 7 * time.Second},
		{topology{"edge-dead-standby", "E", "B", "A-B E=A E=A E-B"}, 0, 4 * time.Second},
		{topology{"edge-down", "A", "E", "A-B E=A E-B"}, 0, 5 * time.Second},
	} {
		for _, v := range []struct {
			prefetch        int
			withoutReceiver string
		}{{1, "wait"}, {1000, "wait"}, {1, "pause"}, {1000, "pause"}} {
			t.Run(fmt.Sprint(c.name, "/prefetch=", v.prefetch, "/", v.withoutReceiver), func(t *testing.T) {
				p := path{broker: func(o *bubble.Options) { o.Addresses[0].WithoutReceiver = v.withoutReceiver }}
				c.execute(t, cell{path: p, size: small}, 0, c.helloMaxAge, func(r faultRun) {
					w := r.worker(r.far, jobs, v.prefetch, 0)
					r.sleep(propagation)
					s := r.readySender(r.near, jobs)
					r.steady(s, w, 3*time.Second)
					r.link.Stall(time.Hour)
					gap := r.steady(s, w, 9*time.Second)
					if r.Log("failover took", gap); gap > c.limit || gap < c.helloMaxAge {
						r.Errorf("want %v to %v", c.helloMaxAge, c.limit)
					}
					if r.lossy = v.withoutReceiver == "pause"; r.lossy {
						r.checkOrder(w)
					} else { // the messages on the dead connection are sent again, perhaps behind newer ones
						for _, m := range r.messages {
							m.retries = 1
						}
					}
					r.windDown()
					r.checkLedger()
				})
			})
		}
	}
}

// While messages for a stalled router wait, receivers elsewhere take over.
func TestStallPrefersOtherReceivers(t *testing.T) {
	closest := path{broker: func(o *bubble.Options) { o.Addresses[0].Distribution = config.Closest }}
	topology{"", "A", "B", "A=B A-C C-D"}.execute(t, cell{path: closest, size: small}, 0, 0, func(r faultRun) {
		nearest, other := r.worker(r.far, jobs, 100, 0), r.worker(r.site("D"), jobs, 100, 0)
		r.sleep(propagation)
		s := r.readySender(r.near, jobs)
		r.steady(s, nearest, 2*time.Second)
		r.link.Stall(10 * time.Second)
		if gap := r.steady(s, other, 10*time.Second); gap > 4*time.Second {
			r.Errorf("the other receiver took over after %v", gap)
		}
		if gap := r.steady(s, nearest, 4*time.Second); gap > 2*time.Second {
			r.Errorf("the nearest receiver got nothing for %v after the stall", gap)
		}
		r.windDown()
		r.checkLedger()
	})
}
