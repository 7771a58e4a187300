package guarantees

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// executeAtSites runs a scenario at a line of interior routers, with edge routers at the first.
func executeAtSites(t *testing.T, interiors, edges int, d config.Distribution, scenario func(r *run, hubs, sites []site)) {
	synctest.Test(t, func(t *testing.T) {
		r := &run{T: t, cell: cell{size: small, rtt: time.Millisecond}, violations: map[string]*violation{}, quiet: true}
		o := r.path.options()
		o.Addresses[0].Distribution = d
		mesh := bubble.NewMesh(t, o)
		mesh.SetLink(&bubble.Link{RTT: r.rtt})
		var hubs, sites []site
		for i := range interiors {
			r.routers = append(r.routers, mesh.Add(o, fmt.Sprint("A", i)))
			if hubs = append(hubs, site{router: r.routers[i]}); i > 0 {
				mesh.Join(r.routers[i-1].ID, r.routers[i].ID, 1)
			}
		}
		for i := range edges {
			e := mesh.AddEdge(o, fmt.Sprint("E", i))
			e.Join(r.routers[0])
			r.routers, sites = append(r.routers, e), append(sites, site{router: e})
		}
		mesh.Settle()
		r.mu.Lock()
		defer r.mu.Unlock()
		defer r.disconnect()
		defer r.reportViolations()
		r.start = time.Now()
		scenario(r, hubs, sites)
		r.windDown()
		r.checkLedger()
	})
}

// Many sites with a backlog have equal shares of a busy worker, wherever that is.
func TestSites_TakeTurns(t *testing.T) {
	for at, name := range []string{"their interior router", "another interior router"} {
		t.Run(name, func(t *testing.T) {
			executeAtSites(t, 2, 8, config.Balanced, func(r *run, hubs, sites []site) {
				w := r.worker(hubs[at], jobs, 1, 5*time.Millisecond)
				r.sleep(propagation)
				for _, at := range sites {
					r.readySender(at, jobs).send(100)
				}
				r.awaitReceived(timeout, 500, w)
				for _, s := range r.senders {
					if n := s.share(w.received[100:500]); n < 45 || n > 55 {
						r.Errorf("%s has had %d of 400 messages, want 50", s.name, n)
					}
				}
			})
		})
	}
}

// What an anonymous link has waiting at an edge router goes to workers elsewhere when the last one there leaves.
func TestSites_AnonymousMessagesOutlastLocalWorker(t *testing.T) {
	for _, c := range []struct{ presettled, senderLeaves bool }{{false, false}, {true, false}, {true, true}} {
		t.Run(fmt.Sprint("presettled=", c.presettled, "/senderLeaves=", c.senderLeaves), func(t *testing.T) {
			f := fixture{addressKind: addressKinds[0], anonymous: true}
			line := path{name: "edge-up", routers: []string{"E", "A", "B"}}
			f.execute(t, cell{line, small, c.presettled, 2 * time.Millisecond}, func(f *fixture) {
				local, distant := f.worker(f.near, jobs, 0, 0), f.worker(f.far, jobs, 0, 0)
				f.sleep(propagation)
				s := f.newSender()
				waiting := f.send(s, 100, 100, traits{})
				large := f.send(s, 1, 200_000, traits{})
				if n := f.total(waitingCount); n != 101 {
					f.Fatalf("%d of 101 messages wait for a worker", n)
				}
				if c.senderLeaves {
					s.conn.close()
					f.sleep(tick)
				}
				local.leave()
				distant.prefetch = 10
				distant.step()
				f.sleep(propagation)
				f.wantReceived(distant, waiting, large)
				f.wantOutcomes(waiting, messaging.StateAccepted)
			})
		})
	}
}

// A busy worker at the sender's edge router does not keep jobs from an idle one elsewhere.
func TestSites_IndirectSendersReachRemoteWorkers(t *testing.T) {
	for _, f := range fixtures([]addressKind{{name: "balanced", target: jobs}, {name: "exchange", target: "to-jobs"}}, bottlenecks[:1]) {
		for _, routers := range [][]string{{"E", "A"}, {"E1", "A", "B", "E2"}} {
			c := cell{path: path{routers: routers, configure: withAddressKinds(0), exchangeAt: routers[0]}, rtt: 2 * time.Millisecond}
			t.Run(fmt.Sprint(f.cellName(c), routers), func(t *testing.T) {
				f.execute(t, c, func(f *fixture) {
					f.worker(f.near, jobs, 0, 0)
					idle := f.worker(f.far, jobs, 100, 0)
					f.sleep(propagation)
					s := f.newSender()
					for round := 1; round <= 2; round++ {
						f.send(s, 100, 100, traits{})
						f.awaitReceived(propagation, 100*round, idle)
						f.sleep(time.Minute)
						isGuest := f.anonymous && f.name == "balanced"
						if n := f.near.router.Address(jobs).Senders(); n > 0 && f.senderTarget() != jobs && !isGuest {
							f.Errorf("the idle address has %d senders", n)
						}
					}
					s.close()
					f.sleep(time.Minute)
					if n := f.near.router.Address(jobs).Senders(); n > 0 {
						f.Errorf("the address has %d senders after the last has left", n)
					}
				})
			})
		}
	}
}

// A fallback receiver gets nothing while a worker is there, however those at the sender's edge router come and go.
func TestSites_FallbackBesideRemoteWorker(t *testing.T) {
	execute(t, cell{path: path{routers: []string{"E", "A"}}, rtt: 5 * tick}, func(r *run) {
		r.worker(r.far, orders, 100, 0)
		fallback, s := r.worker(r.far, orders, 100, 0, asFallback), r.readySender(r.near, "")
		for _, stay := range []time.Duration{tick, propagation} {
			local := r.worker(r.near, orders, 0, 0)
			r.sleep(propagation)
			sendTo(s, 5, 100, orders)
			r.sleep(stay)
			local.close()
			for range 20 {
				r.sleep(150 * time.Millisecond)
				sendTo(s, 1, 100, orders)
			}
			r.sleep(3 * sweepInterval)
		}
		if n := len(fallback.received); n > 0 {
			r.Errorf("the fallback receiver got %d messages", n)
		}
	})
}
