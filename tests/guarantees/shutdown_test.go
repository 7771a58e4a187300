package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// When a worker's router shuts down, a worker elsewhere gets all remaining jobs.
func receiverRouterShutdown(r *run) {
	n := bySize(r, 100, 10)
	near, far := r.worker(r.near, jobs, 1, r.jobTime()), r.worker(r.far, jobs, bySize(r, 5, 1), r.jobTime())
	r.sleep(propagation)
	r.readySender(r.near, jobs).send(n)
	r.awaitReceived(timeout, bySize(r, 10, 2), far)
	r.shutDown(r.far)
	r.awaitReceived(timeout, n, near, far)
}

// A router that shuts down first passes on what its senders have sent, and returns the
// outcomes. The worker needs much less than the shutdown timeout for that.
func senderRouterShutdown(r *run) {
	w := r.worker(r.far, jobs, bySize(r, 20, 1), r.jobTime()/4)
	s := r.readySender(r.near, jobs)
	s.send(bySize(r, 300, 8))
	r.awaitReceived(timeout, 2, w)
	r.shutDown(r.near)
	r.await(timeout, "the sender's connection to close", func() bool { return s.ended })
	if len(s.unsettled) > 0 {
		r.Errorf("%d of %d messages have no outcome after the shutdown", len(s.unsettled), len(r.messages))
	}
}

// sendAndLeave has a sender at the near end close behind its messages. An empty target makes it anonymous.
func (r *run) sendAndLeave(target, address string, n int) {
	s := r.readySender(r.near, target)
	s.autoClose = true
	s.sendWith(n, raw.To(address))
	r.sleep(100 * time.Millisecond)
}

// timeShutdown returns how long a router takes to stop, and what it logs about undelivered messages.
func (r *run) timeShutdown(router *bubble.Router) (took time.Duration, lines []string) {
	start := time.Now()
	r.unlocked(func() {
		router.Stop()
		router.Ended()
	})
	for _, l := range router.Inside().Logs.Recent(100) {
		if strings.Contains(l.Text, "undelivered") {
			lines = append(lines, l.Text)
		}
	}
	return time.Since(start), lines
}

func loggedLine(line string) cell {
	logs := func(o *bubble.Options) { o.LogLevels = logging.AtLeast(logging.Warning) }
	return cell{path: path{routers: strings.Split(line, "-"), configure: logs}, size: small, rtt: shortRTT}
}

func TestShutdown_DeliversBacklogOfDepartedSender(t *testing.T) {
	for _, line := range []string{"A", "A-B", "A-E", "E-A"} {
		for i, address := range []string{jobs, tasks, serial, topic} {
			for _, target := range []string{address, ""} {
				t.Run(fmt.Sprintf("%s/%s/anonymous=%t", line, address, target == ""), func(t *testing.T) {
					c := loggedLine(line)
					c.presettled = (i%2 == 0) == (target == "")
					executeWithoutLedger(t, c, func(r *run) {
						w := r.worker(r.far, address, 1, 250*time.Millisecond)
						r.sleep(propagation)
						r.sendAndLeave(target, address, 20)
						took, lines := r.timeShutdown(r.near.router)
						r.sleep(5 * time.Second) // the next router may have some
						if len(w.received) != 20 || took > 6*time.Second || lines != nil {
							r.Errorf("%d of 20 messages have arrived in %v; the log has %q", len(w.received), took, lines)
						}
						r.checkOrder(w)
					})
				})
			}
		}
	}
}

// A receiver leaves while the last messages are on their way to it, so its router returns them.
func TestShutdown_DeliversReturnedMessages(t *testing.T) {
	for _, leavesAfter := range []time.Duration{5, 15, 25, 35} {
		t.Run(fmt.Sprint(int(leavesAfter)), func(t *testing.T) {
			c := loggedLine("A-B-C")
			c.rtt = 40 * time.Millisecond
			executeWithoutLedger(t, c, func(r *run) {
				first := r.worker(site{router: r.far.router}, jobs, 0, 0)
				second := r.worker(site{router: r.routers[1]}, jobs, 0, 0)
				r.sleep(propagation)
				r.sendAndLeave(jobs, jobs, 10)
				r.unlocked(r.near.router.Stop)
				r.sleep(2 * time.Second)
				first.grant(10, false)
				r.sleep(leavesAfter * time.Millisecond)
				first.close()
				r.sleep(300 * time.Millisecond)
				second.grant(10, false)
				r.awaitReceived(timeout, 10-len(first.received), second)
				r.unlocked(r.near.router.Ended)
			})
		})
	}
}

// The worker needs much longer than the edge router may take.
func TestShutdown_EdgeRouterPassesItsJobsOn(t *testing.T) {
	for _, address := range []string{tasks, serial} {
		executeWithoutLedger(t, loggedLine("E-A-B"), func(r *run) {
			w := r.worker(r.far, address, 1, time.Second)
			r.sendAndLeave(address, address, 20)
			r.shutDown(r.near)
			r.awaitReceived(timeout, 20, w)
			r.checkOrder(w)
		})
	}
}

func TestShutdown_WaitsForWorkerThatRestarts(t *testing.T) {
	for _, line := range []string{"A-B", "E-A"} {
		executeWithoutLedger(t, loggedLine(line), func(r *run) {
			r.sendAndLeave("", tasks, 20)
			r.unlocked(r.near.router.Stop)
			r.sleep(3 * time.Second)
			r.awaitReceived(timeout, 20, r.worker(r.far, tasks, 1, 0))
		})
	}
}

func TestShutdown_LogsTenQueuesAndTheTotal(t *testing.T) {
	for line, limit := range map[string]time.Duration{"A": 0, "A-E": 10 * time.Second} {
		executeWithoutLedger(t, loggedLine(line), func(r *run) {
			for n := 1; n <= 15; n++ {
				r.sendAndLeave("", fmt.Sprint(tasks, "/", n), n)
			}
			if took, lines := r.timeShutdown(r.near.router); took > limit || lines != nil {
				r.Errorf("%s: after %v the log has %q", line, took, lines)
			}
			r.wantLogged(r.near.router, 11, "jobs are lost")
			r.wantLogged(r.near.router, 1, "jobs are lost", "otherAddresses=5", "jobs=15", "total=120")
			r.wantLogged(r.near.router, 1, "jobs are lost", "tasks/15", "jobs=15")
		})
	}
}

// These senders still wait, and may resend their messages.
func TestShutdown_LogsUndeliveredMessages(t *testing.T) {
	for _, line := range []string{"A", "A-B"} {
		executeWithoutLedger(t, loggedLine(line), func(r *run) {
			const limit = 10 * time.Second
			s := r.readySender(r.near, "")
			for n := 1; n <= 15; n++ {
				s.sendWith(n, raw.To(fmt.Sprint(tasks, "/", n)))
			}
			r.sleep(tick)
			took, lines := r.timeShutdown(r.near.router)
			has := func(a, b string) bool {
				return slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, a) && strings.Contains(l, b) })
			}
			if took > limit || len(lines) != 11 || !has("messages=120", "addresses=15") || !has("tasks/15", "messages=15") {
				r.Errorf("%s: after %v the log has %q", line, took, lines)
			}
		})
	}
}

// The count is also right for a plain address, whose messages need a destination.
func TestShutdown_LogsWhatItHadNoTimeFor(t *testing.T) {
	executeWithoutLedger(t, loggedLine("A-B"), func(r *run) {
		w := r.worker(r.far, jobs, 1, 700*time.Millisecond)
		r.sendAndLeave(jobs, jobs, 50)
		_, lines := r.timeShutdown(r.near.router)
		r.sleep(5 * time.Second)
		if want := fmt.Sprint("messages=", 50-len(w.received)); len(lines) != 2 || !strings.Contains(lines[0], want) {
			r.Errorf("want %s in %q", want, lines)
		}
	})
}

func TestShutdown_TransitRouterIgnoresBacklog(t *testing.T) {
	for _, address := range []string{jobs, tasks} {
		executeWithoutLedger(t, loggedLine("A-B-C"), func(r *run) {
			r.worker(r.far, address, 1, 200*time.Millisecond)
			r.sendAndLeave(address, address, 100)
			if took, lines := r.timeShutdown(r.routers[1]); took > time.Second || lines != nil {
				r.Errorf("the shutdown took %v, and the log has %q", took, lines)
			}
		})
	}
}

// Jobs count at their first router, wherever the worker is that holds them.
func TestShutdown_LogsUnsettledJobs(t *testing.T) {
	for _, line := range []string{"A", "A-B", "A-E", "E-A", "E-A-B"} {
		for i := range strings.Count(line, "-") + 1 {
			executeWithoutLedger(t, loggedLine(line), func(r *run) {
				r.worker(r.far, tasks, 15, time.Hour)
				r.sendAndLeave(tasks, tasks, 20)
				stopped := r.routers[i]
				r.timeShutdown(stopped)
				if i > 0 || line != "A" && line != "A-E" { // it has no jobs of its own, or a neighbour takes them
					r.wantLogged(stopped, 0, "at shutdown")
					return
				}
				r.wantLogged(stopped, 1, "jobs have no outcome", "unsettled=15")
				r.wantLogged(stopped, 1, "jobs are lost", "jobs=5")
				r.wantLogged(stopped, 2, "at shutdown")
			})
		}
	}
}

func TestShutdown_DeliversWhatAnEdgeRouterHasLeft(t *testing.T) {
	executeWithoutLedger(t, loggedLine("E-A-B"), func(r *run) {
		w := r.worker(r.far, tasks, 1, 350*time.Millisecond)
		r.sendAndLeave(tasks, tasks, 20)
		r.shutDown(r.near)
		if len(w.received) > 10 {
			r.Fatalf("the edge router has left only %d jobs", 20-len(w.received))
		}
		r.shutDown(site{router: r.routers[1]})
		r.awaitReceived(timeout, 20, w)
	})
}
