package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// upPath leads from an edge router to an interior one.
func upPath(routers ...string) path {
	return path{routers: routers, configure: func(o *bubble.Options) {
		o.Addresses[0].WaitingHighBytes, o.Addresses[0].WaitingLowBytes = upMark, upMark/2
		o.Addresses[3].WaitingHighBytes, o.Addresses[3].WaitingLowBytes = upMark, upMark/2
	}}
}

const upMark = 1 << 20

// upKinds are the ways in which an anonymous sender at an edge router reaches a receiver that has stopped.
// Each attaches it, and returns the address of the i-th message.
var upKinds = map[string]func(*run) (*consumer, func(i int) string){
	"balanced": func(r *run) (*consumer, func(int) string) {
		return r.hungReceiver(r.far, jobs, slowCredit), func(int) string { return jobs }
	},
	"multicast": func(r *run) (*consumer, func(int) string) {
		r.worker(r.near, topic, 1000, 0)
		return r.hungReceiver(r.far, topic, slowCredit), func(int) string { return topic }
	},
	"topics": func(r *run) (*consumer, func(int) string) {
		return r.hungReceiver(r.far, events+"/#", slowCredit), func(i int) string { return fmt.Sprint(events, "/", i) }
	},
	"reply": func(r *run) (*consumer, func(int) string) {
		c := r.hungReceiver(r.far, "", slowCredit, dynamic)
		return c, func(int) string { return c.source.Address }
	},
}

func sendTo(s *sender, n, bytes int, to string) {
	s.enqueue(n, traits{target: to}.template(bytes, true))
}

// wantServed checks that an anonymous sender reaches a healthy receiver with small and streamed messages.
func (r *run) wantServed(s *sender, w *worker) {
	r.Helper()
	n := len(w.received)
	sendTo(s, 500, 100, w.source.Address)
	sendTo(s, 2, 200_000, w.source.Address)
	r.awaitReceived(5*tick, n+502, w)
}

// Anonymous senders at an edge router are held back by a stopped receiver, and others are not.
func TestAnonymousAtEdgeIsHeldBack(t *testing.T) {
	slow.Matrix(t, 5)
	const offered = 20 << 20
	// A router copies the first part of a message that a read splits. If the schedule chose those places, the copies would add
	// anything up to a quarter.
	up := upPath("E", "A")
	up.coalesces = true
	for name, attach := range upKinds {
		for _, bytes := range []int{15_000, 100_000, 200_000} {
			for _, presettled := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%d/presettled=%t", name, bytes, presettled), func(t *testing.T) {
					executeWithoutLedger(t, cell{path: up, presettled: presettled}, func(r *run) {
						healthy := r.worker(r.far, "other", 1000, 0)
						slow, to := attach(r)
						base, each, senders := buffers.InUse(), offered/bytes, 2
						for nth := range senders {
							s := r.readySender(r.near, "")
							s.shortFrames = true // the bound is for these; reads split full frames elsewhere, which takes up to 5% more
							for i := range each {
								sendTo(s, 1, bytes, to(i))
								if nth == 0 { // the second sends in a burst
									r.sleep(time.Microsecond)
								}
							}
						}
						r.sleep(3 * sweepInterval)
						// The window, at both routers if pre-settled, the byte budget and the session's window.
						if used, bound := buffers.InUse()-base, int64(senders*15<<20); used > bound {
							r.Errorf("the routers hold %d KiB, want at most %d KiB", used>>10, bound>>10)
						}
						for _, s := range r.senders {
							if len(s.backlog) == 0 && (presettled || bytes > 15_000) {
								r.Errorf("%s is not held back: %s", s.name, r.status())
							}
							s.backlog = nil
						}
						r.wantServed(r.readySender(r.near, ""), healthy)
						slow.resume()
						r.await(timeout, "all messages", func() bool { return len(slow.received)+len(healthy.received) == len(r.messages) })
					})
				})
			}
		}
	}
}

// What anonymous senders leave behind at an edge router and its interior router stays near the high mark, but for
// one message of each.
func TestAnonymousAtEdgeLeaves(t *testing.T) {
	for _, name := range []string{"balanced", "topics"} {
		for _, bytes := range []int{50_000, 200_000} {
			for _, presettled := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%d/presettled=%t", name, bytes, presettled), func(t *testing.T) {
					executeWithoutLedger(t, cell{path: upPath("E", "A"), presettled: presettled}, func(r *run) {
						healthy, resident := r.worker(r.far, "other", 1000, 0), r.readySender(r.near, "")
						slow, to := upKinds[name](r)
						for i := range 30 {
							s := r.sender(r.near, "")
							sendTo(s, 200_000/bytes, bytes, to(i))
							r.sleep(tick)
							s.close()
							r.sleep(tick)
						}
						sent := len(r.messages)
						const unlimited = upMark/200_000 + 1 // senders
						if bound := unlimited*200_000/bytes + 30 - unlimited; sent < 30 || sent > bound {
							r.Errorf("senders have left %d messages behind, want 30 to %d", sent, bound)
						}
						late := r.sender(r.near, "")
						r.wantServed(late, healthy)
						r.wantServed(resident, healthy)
						slow.resume()
						r.sleep(sweepInterval + tick)
						r.wantServed(late, healthy)
						if len(slow.received) != sent {
							r.Errorf("%d of %d messages have arrived", len(slow.received), sent)
						}
					})
				})
			}
		}
	}
}

// Senders that come and go do not wait for each other while their messages are delivered.
func TestAnonymousAtEdgeLeavesNothing(t *testing.T) {
	executeWithoutLedger(t, cell{path: upPath("E", "A"), rtt: tick / 2, presettled: true}, func(r *run) {
		w := r.worker(r.far, jobs, 1000, 0)
		r.sleep(propagation)
		addresses := r.near.router.Inside().Shared.Table.Len()
		for i := range 20 {
			s := r.sender(r.near, "")
			s.autoClose = true
			sendTo(s, 10, 50_000, jobs)
			r.awaitReceived(3*tick, 10*(i+1), w)
		}
		r.sleep(3 * sweepInterval)
		if n := r.near.router.Inside().Shared.Table.Len(); n != addresses {
			r.Errorf("the edge router has %d addresses, want the %d from before", n, addresses)
		}
	})
}

// A receiver that settles late gets a full credit of unsettled messages.
func TestAnonymousAtEdgeReachesLateSettler(t *testing.T) {
	executeWithoutLedger(t, cell{path: upPath("E", "A")}, func(r *run) {
		c := r.hungReceiver(r.far, jobs, slowSettlement)
		sendTo(r.readySender(r.near, ""), 250, 30_000, jobs)
		r.awaitReceived(5*tick, 250, c.worker)
	})
}

// A stopped target of an exchange at an edge router holds up no other.
func TestExchangeAtEdgeIsHeldBack(t *testing.T) {
	p := upPath("E", "A")
	p.configure = func(o *bubble.Options) {
		for _, to := range []string{jobs, "other"} {
			o.Exchanges = append(o.Exchanges, config.Exchange{Name: to, Address: "to-" + to})
			o.Bindings = append(o.Bindings, config.Binding{Exchange: to, Key: "#", NextHop: to})
		}
	}
	executeWithoutLedger(t, cell{path: p, presettled: true}, func(r *run) {
		healthy := r.worker(r.far, "other", 1000, 0)
		r.hungReceiver(r.far, jobs, slowCredit)
		s := r.readySender(r.near, "")
		sendTo(s, 1000, 15_000, "to-"+jobs)
		r.sleep(sweepInterval)
		if len(s.backlog) == 0 {
			r.Errorf("the sender is not held back: %s", r.status())
		}
		sendTo(r.readySender(r.near, ""), 100, 100, "to-other")
		r.awaitReceived(5*tick, 100, healthy)
	})
}

// One anonymous sender at an edge router fills a long path, also if half of its messages have a short one.
func TestAnonymousAtEdgeFillsLongLink(t *testing.T) {
	slow.Matrix(t, 5)
	for _, c := range []struct {
		bytes            int
		presettled, near bool
	}{{10 << 10, false, false}, {10 << 10, true, false}, {1 << 10, true, false}, {200 << 10, true, false}, {10 << 10, true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: path{routers: []string{"A"}}, presettled: c.presettled}, func(r *run) {
				o, long := r.path.options(), &bubble.Link{RTT: longRTT, Bandwidth: longBandwidth}
				var edge, near, far *bubble.Router
				r.unlocked(func() {
					mesh := bubble.NewMesh(r.T, o)
					edge, near, far = mesh.AddEdge(o, "E"), mesh.Add(o, "B"), mesh.Add(o, "C")
					if !c.near {
						mesh.SetLink(long)
					}
					edge.Join(near)
					if mesh.SetLink(&bubble.Link{}); c.near {
						mesh.SetLink(long)
					}
					mesh.Join("B", "C", 1)
					mesh.Settle()
				})
				r.sink(site{router: near}, "other")
				received := r.sink(site{router: far}, jobs)
				r.sleep(3 * time.Second)
				s, toFar, toNear := r.readySender(site{router: edge}, ""), traits{target: jobs}.template(c.bytes, true), traits{target: "other"}.template(c.bytes, true)
				for range 64 << 20 / c.bytes {
					if s.enqueue(1, toFar); c.near {
						s.enqueue(1, toNear)
					}
				}
				if used := r.utilization(6*longRTT, received); used < 85 {
					r.Errorf("the long link is used to %d%%, want 85%%", used)
				}
			})
		})
	}
}

// The sender's router keeps a stream in case it comes back, but not once an exchange has it: that would use up the sender's quota.
func TestStreamToRemoteExchangeUnderMemoryLimit(t *testing.T) {
	bubble.StreamAll(t)
	for _, routers := range [][]string{{"E", "A"}, {"A", "B"}, {"A", "E"}} {
		t.Run(fmt.Sprint(routers), func(t *testing.T) {
			p := path{routers: routers, exchangeAt: routers[1], configure: func(o *bubble.Options) {
				withAddressKinds(0)(o)
				o.MemoryLimit = 64 << 20
			}}
			executeWithoutLedger(t, cell{path: p}, func(r *run) {
				w := r.worker(r.far, jobs, 10, 0)
				sendTo(r.readySender(r.near, "to-jobs"), 1, 12<<20, "to-jobs")
				r.awaitReceived(timeout, 1, w)
			})
		})
	}
}
