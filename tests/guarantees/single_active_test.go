package guarantees

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/slow"
)

// watchOrder reports each delivery to w that overtakes an unfinished job of the same sender, or that comes while
// another worker holds jobs. Excused may allow both. The function mayBeMissing, unless it is nil, says which jobs need not arrive.
func (r *run) watchOrder(w *worker, excused func() bool, mayBeMissing func(*message) bool) {
	deliver := w.onDelivery
	w.onDelivery = func(d delivery) {
		defer deliver(d)
		if excused() || !w.open() {
			return
		}
		for _, other := range r.workers {
			if other != w && other.open() && len(other.pending) > 0 {
				r.violation("two active receivers", "%s gets %v while %s has jobs", w.name, d.message, other.name)
			}
		}
		for _, m := range slices.Backward(r.messages[:d.number-1]) {
			if m.sender != d.sender || mayBeMissing != nil && mayBeMissing(m) {
				continue
			}
			if len(m.verdicts) == 0 && !slices.Contains(m.receivers, w) && len(m.receivers) < 5 {
				r.violation("job overtaken", "%s gets %v before %v at %v", w.name, d.message, m, time.Since(r.start))
			}
			break
		}
	}
}

func (r *run) busyWorker() *worker {
	r.Helper()
	busy := func(w *worker) bool { return w.open() && len(w.pending) > 0 && len(w.received) > len(w.pending) }
	r.await(timeout, "an active worker", func() bool { return slices.ContainsFunc(r.workers, busy) })
	return r.workers[slices.IndexFunc(r.workers, busy)]
}

// Every router has a sender, and the workers are at random ones.
func TestSingleActive_OrderThroughHandovers(t *testing.T) {
	slow.Matrix(t, 5)
	for _, p := range []path{paths[0], paths[1], paths[4], placements[5]} {
		for _, rtt := range []time.Duration{0, 30 * time.Millisecond, 600 * time.Millisecond} {
			for _, standbys := range []int{0, 2} {
				t.Run(fmt.Sprint(p.name, "/", rtt, "/standbys=", standbys), func(t *testing.T) {
					executeWithoutLedger(t, cell{path: p, size: small, rtt: rtt}, func(r *run) { succession(r, standbys) })
				})
			}
		}
	}
}

func TestSingleActive_DistantReceiversStartTogether(t *testing.T) {
	for _, p := range []path{paths[1], paths[4]} {
		for _, rtt := range []time.Duration{30 * time.Millisecond, 300 * time.Millisecond, 600 * time.Millisecond} {
			t.Run(fmt.Sprint(p.name, "/", rtt), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small, rtt: rtt}, func(r *run) {
					r.worker(r.near, serial, 1, 0)
					r.worker(r.far, serial, 1, 0)
					active := map[string]bool{}
					for range 200 {
						r.sleep(25 * time.Millisecond)
						for _, role := range r.roles() {
							if name, is := strings.CutSuffix(role, " active"); is {
								active[name] = true
							}
						}
					}
					if len(active) != 1 {
						r.Errorf("want one receiver to have been active, got %v", active)
					}
				})
			})
		}
	}
}

// The interior router returns a job to the standby's edge router, and must not keep the later ones when the standby leaves too.
func TestSingleActive_OrderWhenBothReceiversLeave(t *testing.T) {
	for lag := time.Duration(0); lag < 60*time.Millisecond; lag += 10 * time.Millisecond {
		t.Run(lag.String(), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: paths[2], size: small, rtt: 60 * time.Millisecond}, func(r *run) {
				active := r.worker(r.far, serial, 100, 0)
				r.sleep(3 * time.Second)
				standby := r.worker(r.near, serial, 0, 0)
				s := r.readySender(r.near, serial)
				r.sleep(3 * time.Second)
				r.after(200*time.Millisecond, active.close)
				r.after(200*time.Millisecond+lag, standby.close)
				for range 80 {
					s.send(1)
					r.sleep(5 * time.Millisecond)
				}
				r.sleep(time.Second)
				next := r.worker(r.far, serial, 100, 0)
				r.awaitReceived(timeout, 80, active, next)
				r.checkOrder(next)
			})
		})
	}
}

func succession(r *run, standbys int) {
	rng := rand.New(rand.NewPCG(rand.Uint64(), 0))
	hire := func() {
		w := r.worker(site{router: pick(rng, r.routers)}, serial, pick(rng, []int{1, 4, 20}), tick+tick/3)
		r.watchOrder(w, func() bool { return false }, nil)
	}
	for range 1 + standbys {
		hire()
		r.sleep(propagation + r.rtt)
	}
	for i, at := range r.routers {
		r.readySender(site{router: at}, []string{serial, ""}[i%2])
	}
	crashes := map[*message]int{}
	for range 100 {
		for _, s := range r.senders {
			sendTo(s, 12-len(s.unsettled)-len(s.backlog), 100, serial)
		}
		w := r.busyWorker()
		// The router rightly gives up a job on which ten workers have crashed. The previous job's outcome may be lost in the crash.
		current, previous := w.pending[0].message, w.received[len(w.received)-len(w.pending)-1]
		if rng.IntN(2) == 0 || max(crashes[current], crashes[previous]) == 9 {
			w.close()
		} else {
			crashes[current]++
			crashes[previous]++
			w.conn.abort()
		}
		r.sleep(pick(rng, []time.Duration{0, tick, propagation}))
		hire()
		r.sleep(0)
	}
	r.await(10*timeout, "all jobs", func() bool { return !slices.ContainsFunc(r.senders, (*sender).waiting) })
	for _, m := range r.messages {
		if m.outcome != messaging.StateAccepted || len(m.verdicts) == 0 {
			r.Errorf("%v is %v after %d attempts: %q", m, m.outcome, len(m.receivers), m.outcomeRaw)
		}
	}
}

func (r *run) roles() (all []string) {
	for _, router := range r.routers {
		st := router.Inside()
		for _, id := range st.Links() {
			if l, _ := st.Link(id); l.ReceiverRole != "" && !st.Find(l.Connection).Role.BetweenRouters() {
				all = append(all, l.Container+" "+l.ReceiverRole)
			}
		}
	}
	slices.Sort(all)
	return all
}

func (r *run) wantRoles(want ...string) {
	r.Helper()
	r.sleep(2 * time.Second)
	for i := range want {
		want[i] = r.workers[i].name + " " + want[i]
	}
	if got := r.roles(); !slices.Equal(got, want) {
		r.Fatalf("the roles are %q, want %q", got, want)
	}
}

func TestSingleActive_StandbyIsNoProblem(t *testing.T) {
	for _, p := range placements {
		t.Run(p.name, func(t *testing.T) {
			execute(t, cell{path: p, size: small}, func(r *run) {
				r.worker(r.far, serial, 1, 0)
				r.wantRoles("active")
				standby := r.worker(r.near, serial, 0, 0)
				r.readySender(r.far, serial).send(10)
				r.wantRoles("active", "standby")
				if n := standby.poll(5); n > 0 {
					r.Errorf("the standby has got %d messages", n)
				}
				r.sleep(time.Minute)
				for _, router := range r.routers {
					if problems := router.Inside().Problems(); len(problems) > 0 {
						r.Errorf("%s: %+v", router.ID, problems)
					}
				}
			})
		})
	}
}

// The receiver that was active first stays so, although its router has the higher ID.
func TestSingleActive_PartitionHeals(t *testing.T) {
	for _, routers := range [][]string{{"A", "B", "C"}, {"E", "B", "C"}} {
		t.Run(routers[0], func(t *testing.T) {
			executeWithoutLedger(t, cell{path: path{routers: routers}, size: small}, func(r *run) {
				first := r.worker(r.far, serial, 10, 0)
				r.wantRoles("active")
				r.worker(r.near, serial, 10, 0)
				r.wantRoles("active", "standby")
				r.unlocked(r.routers[1].Crash)
				r.sleep(6 * time.Second)
				r.wantRoles("active", "active")
				r.unlocked(func() { r.routers[1] = r.routers[1].Restart() })
				r.sleep(maxBackoff)
				r.wantRoles("active", "standby")
				r.readySender(r.near, serial).send(20)
				r.awaitReceived(timeout, 20, first)
			})
		})
	}
}

func TestSingleActive_AppliesOnReload(t *testing.T) {
	for _, p := range placements {
		t.Run(p.name, func(t *testing.T) {
			execute(t, cell{path: p, size: small}, func(r *run) {
				a, b := r.worker(r.near, "plain", 1, tick), r.worker(r.far, "plain", 1, tick)
				s := r.readySender(r.near, "plain")
				for _, single := range []bool{true, false, true} {
					for _, router := range r.routers {
						r.unlocked(func() { router.ReloadWith(config.Address{Prefix: "plain", SingleActive: single}) })
					}
					r.sleep(2 * time.Second)
					a.received, b.received = nil, nil
					s.send(20)
					r.awaitReceived(2*time.Second, 20, a, b)
					if shared := len(a.received) > 0 && len(b.received) > 0; shared == single {
						r.Errorf("with singleActive %t the workers have %d and %d", single, len(a.received), len(b.received))
					}
				}
			})
		})
	}
}

// Each poll attaches, drains and closes, like receiveNoWait of JMS.
func TestSingleActive_PollingConsumer(t *testing.T) {
	for _, p := range placements {
		t.Run(p.name, func(t *testing.T) {
			execute(t, cell{path: p, size: small}, func(r *run) {
				sendTo(r.readySender(r.near, ""), 3, 100, serial)
				for range 3 {
					w := r.worker(r.far, serial, 0, 0)
					r.sleep(tick)
					if w.poll(1) != 1 {
						r.Fatalf("a poll has found nothing: %s", r.status())
					}
					w.close()
					r.sleep(tick)
				}
			})
		})
	}
}

// Proton writes its next credit before the outcome.
func TestSingleActive_CreditBeforeRefusal(t *testing.T) {
	for _, p := range placements {
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
				w := r.worker(r.far, serial, 1, time.Hour)
				r.readySender(r.near, serial).send(3)
				r.awaitReceived(timeout, 1, w)
				w.grant(1, false)
				w.answer(w.pending[0], messaging.Released)
				r.awaitReceived(timeout, 2, w)
				if w.received[1] != w.received[0] {
					r.Errorf("the refused job was overtaken: %v", w.received)
				}
			})
		})
	}
}
