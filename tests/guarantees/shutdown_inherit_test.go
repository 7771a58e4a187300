package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// In each of these lines, the router at the index stops, and the worker is at the last router.
var inheritLines = map[string]int{"E-A": 0, "E-A-B": 0, "E1-A-E2": 0, "A-B": 0, "A-B-C": 0, "A-B-E": 0, "B-A-E": 1}

// journal is like the queue entries, but does not accept jobs on arrival.
const journal = "journal"

func rollingLine(line string) cell {
	c := queueLine(line)
	c.path.configure = func(o *bubble.Options) {
		withRollingQueues(o)
		a := o.Addresses[slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.Prefix == entries })]
		a.Prefix = journal
		a.AcceptWhen = config.DefaultAddress().AcceptWhen
		o.Addresses = append(o.Addresses, a)
	}
	return c
}

// A workerTrouble makes jobs stay unfinished at another router. It is called when the worker w has received the first jobs,
// and returns the worker that remains, or nil.
type workerTrouble func(r *run, queue string, w *worker) *worker

var workerTroubles = map[string]workerTrouble{
	"hangs": func(_ *run, _ string, w *worker) *worker { return w },
	"has left": func(_ *run, _ string, w *worker) *worker {
		w.conn.abort()
		return nil
	},
	"has a slow successor": func(r *run, queue string, w *worker) *worker {
		w.conn.abort()
		r.sleep(3 * time.Second)
		return r.worker(r.far, queue, 1, time.Hour)
	},
	"has a failing successor": func(r *run, queue string, w *worker) *worker {
		w.conn.abort()
		failing := r.worker(r.far, queue, 20, 0)
		failing.decide = func() messaging.DeliveryState { return deliveryFailed }
		return failing
	},
}

// stopWithJobsElsewhere stops r.near while its jobs are unfinished at another router, ends the last worker, and
// starts the router again.
func (r *run) stopWithJobsElsewhere(queue string, trouble workerTrouble, submit func()) {
	w := r.worker(r.far, queue, 20, time.Hour)
	r.sleep(2 * time.Second) // for the election
	submit()
	r.sleep(time.Second)
	w = trouble(r, queue, w)
	r.sleep(2 * time.Second)
	r.timeShutdown(r.near.router)
	r.wantLogged(r.near.router, 0, "jobs", "at shutdown")
	if w != nil {
		w.conn.abort()
	}
	r.sleep(3 * time.Second)
	r.unlocked(func() { r.near.router = r.near.router.Restart() })
	r.sleep(10 * time.Second)
}

// wantOnceInOrder checks that a new worker gets each of n jobs once, and in order.
func (r *run) wantOnceInOrder(at site, queue string, n int) {
	r.Helper()
	w := r.worker(at, queue, 100, 0)
	r.sleep(20 * time.Second)
	r.wantAllDone()
	r.checkOrder(w)
	if len(w.received) != n {
		r.Errorf("the worker has got %d jobs, want %d", len(w.received), n)
	}
}

func TestInherit_OrderedJobsOutlastTheirRouter(t *testing.T) {
	for i, line := range sortedKeys(inheritLines) {
		for j, name := range sortedKeys(workerTroubles) {
			stopping, trouble := inheritLines[line], workerTroubles[name]
			for k, kind := range []string{"accepted", "departed", "presettled"} {
				t.Run(fmt.Sprint(line, "/", name, "/", kind), func(t *testing.T) {
					slow.Diagonal(t, 3, i, j, k)
					c := rollingLine(line)
					c.presettled = kind == "presettled"
					queue, n := journal, 15
					if kind == "accepted" {
						queue = entries
					}
					if line == "E-A" || line == "E-A-B" { // the others are handed over to the same router, and stay behind
						n = 40
					}
					executeWithoutLedger(t, c, func(r *run) {
						r.near = site{router: r.routers[stopping]}
						r.stopWithJobsElsewhere(queue, trouble, func() { r.sendAndLeave(queue, queue, n) })
						r.wantOnceInOrder(r.far, queue, n)
					})
				})
			}
		}
	}
}

// The jobs may go to any worker afterwards, and also survive the stop of the router that has inherited them.
func TestInherit_JobsMoveOn(t *testing.T) {
	sizes := map[string]int{"hangs": 200 << 10, "has left": 200 << 10, "has a failing successor": 100}
	for i, line := range sortedKeys(inheritLines) {
		for j, stopsToo := range []bool{false, true} {
			for k, trouble := range sortedKeys(sizes) {
				stopping, bytes := inheritLines[line], sizes[trouble]
				t.Run(fmt.Sprint(line, "/", stopsToo, "/", trouble), func(t *testing.T) {
					slow.Diagonal(t, 2, i, j, k)
					c := rollingLine(line)
					c.size = size{bytes: bytes}
					executeWithoutLedger(t, c, func(r *run) {
						r.near = site{router: r.routers[stopping]}
						r.stopWithJobsElsewhere(entries, workerTroubles[trouble], func() { r.sendAndLeave(entries, entries, 3) })
						if stopsToo && line != "E-A" { // nobody takes over from the only interior router
							r.timeShutdown(r.far.router)
						}
						r.wantOnceInOrder(r.near, entries, 3)
					})
				})
			}
		}
	}
}

func TestInherit_RejectedJobBecomesADeadLetter(t *testing.T) {
	for line, stopping := range inheritLines {
		executeWithoutLedger(t, rollingLine(line), func(r *run) {
			r.near = site{router: r.routers[stopping]}
			w := r.worker(r.far, entries, 20, 12*time.Second)
			w.decide = func() messaging.DeliveryState { return badInput }
			r.sleep(2 * time.Second)
			r.sendAndLeave(entries, entries, 2)
			r.timeShutdown(r.near.router)
			r.awaitReceived(time.Minute, 2, r.worker(r.far, dead, 100, 0))
		})
	}
}

func TestInherit_DeadLettersOutlastTheirRouter(t *testing.T) {
	for line, stopping := range inheritLines {
		c := rollingLine(line)
		c.rtt = 150 * time.Millisecond // the stopping router has to wait for the answer
		executeWithoutLedger(t, c, func(r *run) {
			r.near = site{router: r.routers[stopping]}
			reader := r.worker(r.far, dead, 100, time.Hour)
			r.sleep(propagation)
			r.sendAndLeave(queued, queued, 10)
			r.timeShutdown(r.near.router)
			r.wantLogged(r.near.router, 0, "at shutdown")
			r.awaitReceived(timeout, 10, reader)
			r.checkOrder(reader)
			reader.conn.abort()
			failing := r.worker(r.far, dead, 100, 0) // an ordinary job would be given up
			failing.decide = func() messaging.DeliveryState { return deliveryFailed }
			r.sleep(time.Minute)
			failing.conn.abort()
			r.sleep(time.Minute)
			last := r.worker(r.far, dead, 100, 0) // each job has a pause of its own by now, so they come in any order
			r.sleep(20 * time.Second)
			r.wantAllDone()
			if len(last.received) != 10 {
				r.Errorf("the worker has got %d jobs, want 10", len(last.received))
			}
		})
	}
}

// Qpid JMS never resends a non-persistent message, but must not hear accepted from a router that has only inherited it.
func TestInherit_SenderThatIgnoresOutcomesIsDisconnectedFirst(t *testing.T) {
	executeWithoutLedger(t, rollingLine("E-A"), func(r *run) {
		r.stopWithJobsElsewhere(journal, workerTroubles["hangs"], func() {
			r.readySender(site{router: r.near.router, qpidJMS: true}, journal).send(5)
		})
		if slices.ContainsFunc(r.messages, func(m *message) bool { return m.hasOutcome }) {
			r.Errorf("the sender has got an outcome: %s", r.status())
		}
		r.wantOnceInOrder(r.far, journal, 5)
	})
}

// The sender would resend these jobs, so a router that kept them would repeat them.
func TestInherit_SkipsJobsOfAWaitingSender(t *testing.T) {
	executeWithoutLedger(t, rollingLine("E-A"), func(r *run) {
		r.stopWithJobsElsewhere(journal, workerTroubles["has left"], func() { r.readySender(r.near, journal).send(5) })
		w := r.worker(r.far, journal, 100, 0)
		r.sleep(5 * time.Second)
		if len(w.received) > 0 {
			r.Errorf("the interior router has kept %d jobs", len(w.received))
		}
	})
}

func TestInherit_ClientCannotAskForIt(t *testing.T) {
	executeWithoutLedger(t, rollingLine("A"), func(r *run) {
		r.worker(r.near, journal, 1, time.Hour)
		s := r.readySender(r.near, journal)
		s.send(1)
		r.sleep(time.Second)
		request, _ := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("x-opt-sluice.inherit"), Value: true}})
		last := s.session.nextDelivery - 1
		s.conn.send(s.session.channel, &frames.Disposition{Role: amqp.RoleSender, First: last, State: messaging.Modified(false, false, request)})
		r.sleep(time.Second)
		if r.messages[0].hasOutcome {
			r.Errorf("the job is %v", r.messages[0].outcome)
		}
	})
}

// The worker's router could pass the jobs only back to A, which has another neighbour.
func TestInherit_StoppingRouterInheritsNothing(t *testing.T) {
	for _, line := range []string{"C-A-B", "C-A-E"} {
		executeWithoutLedger(t, rollingLine(line), func(r *run) {
			r.near = site{router: r.routers[1]}
			r.worker(r.far, entries, 5, time.Hour)
			r.sleep(2 * time.Second)
			r.sendAndLeave(entries, entries, 40)
			r.sleep(time.Second)
			r.unlocked(r.far.router.Stop)
			r.sleep(2 * time.Second)
			r.timeShutdown(r.near.router)
			r.awaitReceived(timeout, 40, r.worker(site{router: r.routers[0]}, entries, 100, 0))
		})
	}
}

// The first request overtakes jobs that are still on their way.
func TestInherit_RequestIsRepeated(t *testing.T) {
	for _, line := range []string{"A-B", "A-B-C"} {
		c := rollingLine(line)
		c.size = size{bytes: 20 << 10}
		c.path.bandwidth = 2e6
		executeWithoutLedger(t, c, func(r *run) {
			r.stopWithJobsElsewhere(entries, func(_ *run, _ string, w *worker) *worker { return w }, func() {
				r.workers[0].prefetch = 200
				r.workers[0].step()
				r.sendAndLeave(entries, entries, 140)
			})
			r.worker(r.far, entries, 200, 0)
			r.sleep(time.Minute)
			r.wantAllDone()
		})
	}
}

// The worker does not read, so most jobs wait unread in the sessions between the routers.
func TestHandover_LargeJobsBehindAFrozenWorker(t *testing.T) {
	for _, line := range []string{"A-B", "A-B-C", "E-A"} {
		for _, queue := range []string{queued, entries} {
			t.Run(line+"/"+queue, func(t *testing.T) {
				c := rollingLine(line)
				c.size = size{bytes: 200 << 10}
				executeWithoutLedger(t, c, func(r *run) {
					frozen := r.worker(site{router: r.far.router, window: 1, socketBytes: 16 << 10}, queue, 20, time.Hour)
					frozen.session.throttled = true
					r.sleep(2 * time.Second)
					r.sendAndLeave(queue, queue, 10)
					r.sleep(2 * time.Second)
					r.timeShutdown(r.near.router)
					frozen.conn.abort()
					r.sleep(5 * time.Second)
					r.worker(r.far, queue, 100, 0)
					r.sleep(20 * time.Second)
					r.wantAllDone()
				})
			})
		}
	}
}

// Large jobs wait at the interior router, and as many more at the edge router.
func TestInherit_LargeJobsDoNotBlockTheHandover(t *testing.T) {
	c := rollingLine("E-A")
	c.size = size{bytes: 300 << 10}
	executeWithoutLedger(t, c, func(r *run) {
		r.stopWithJobsElsewhere(entries, workerTroubles["has left"], func() {
			for range 40 {
				r.sendAndLeave(entries, entries, 1)
			}
		})
		r.awaitReceived(timeout, 40, r.worker(r.far, entries, 100, 0))
		r.wantAllDone()
	})
}

// The stopping router has counted the jobs as accepted, so the other router counts each failure as one more message.
func TestInherit_FailureIsCounted(t *testing.T) {
	executeWithoutLedger(t, rollingLine("E-A"), func(r *run) {
		r.stopWithJobsElsewhere(serial, workerTroubles["hangs"], func() { r.sendAndLeave(serial, serial, 3) })
		failing := r.worker(r.far, serial, 1, 0)
		failing.decide = func() messaging.DeliveryState { return badInput }
		r.sleep(time.Minute)
		(&fixture{run: r}).wantBalance(serial, 6, 3)
	})
}

// The worker is busy throughout, with jobs that wait at the interior router, when the edge router hands over the later ones.
func TestInherit_HandoverStaysBehindInheritedJobs(t *testing.T) {
	for _, delay := range []time.Duration{0, 300 * time.Millisecond, 600 * time.Millisecond} {
		executeWithoutLedger(t, rollingLine("E-A"), func(r *run) {
			first := r.worker(r.far, entries, 200, time.Hour)
			r.sleep(2 * time.Second)
			r.sendAndLeave(entries, entries, 240)
			r.sleep(time.Second)
			first.conn.abort()
			w := r.worker(r.far, entries, 1, 100*time.Millisecond)
			r.sleep(delay) // varies the time of the next sweep
			r.timeShutdown(r.near.router)
			r.awaitReceived(time.Minute, 240, w)
			r.checkOrder(w)
		})
	}
}
