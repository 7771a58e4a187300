package guarantees

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/forward"
)

// timeFirstMessage attaches a worker at the far end, and returns how long it waits for a message.
func (r *run) timeFirstMessage(address string) (w *worker, took time.Duration) {
	began := time.Now()
	w = r.worker(r.far, address, 1, 0)
	r.awaitReceived(timeout, 1, w)
	return w, w.received[0].receivedAt.Sub(began)
}

// No timer stands between a new receiver and its first message, whether or not it has to be elected.
func TestNewReceiverWaitsOnlyForRoundTrips(t *testing.T) {
	const rtt = 2 * time.Millisecond
	for _, routers := range []string{"A-B-C", "A-E", "E-A", "E1-A-B-E2"} {
		for _, address := range []string{jobs, serial} {
			t.Run(routers+"/"+address, func(t *testing.T) {
				p := path{name: routers, routers: strings.Split(routers, "-")}
				executeWithoutLedger(t, cell{path: p, size: small, rtt: rtt}, func(r *run) {
					s := r.sender(r.near, address)
					for range 3 {
						r.sleep(3 * time.Second)
						s.send(1)
						w, took := r.timeFirstMessage(address)
						if took > 8*rtt {
							r.Errorf("the first message came after %v", took)
						}
						w.close()
					}
				})
			})
		}
	}
}

// A worker leaves with jobs in transit and attaches again at once. The election must wait until they have gone back.
func TestSingleActive_ReturningWorkerKeepsOrder(t *testing.T) {
	for _, routers := range []string{"A-B", "A-B-C", "A-E", "E1-A-B-E2"} {
		for _, bandwidth := range []int64{0, 1 << 20} {
			t.Run(fmt.Sprint(routers, "/", bandwidth), func(t *testing.T) {
				p := path{name: routers, routers: strings.Split(routers, "-"), bandwidth: bandwidth}
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 8000}, rtt: 10 * time.Millisecond}, func(r *run) {
					s := r.sender(r.near, serial)
					s.send(200)
					for lag := range 12 {
						w := r.worker(r.far, serial, 20, time.Millisecond)
						r.watchOrder(w, func() bool { return false }, nil)
						r.awaitReceived(timeout, 1, w)
						w.close()
						r.sleep(time.Duration(lag) * time.Millisecond / 2)
					}
				})
			})
		}
	}
}

// The interior router returns a job to the edge router whose worker has become active. That worker leaves too, and the later jobs must
// not reach the next worker ahead of the returned one.
func TestSingleActive_LaterJobsFollowAReturnedOne(t *testing.T) {
	for lag := time.Duration(0); lag < 60*time.Millisecond; lag += 10 * time.Millisecond {
		t.Run(lag.String(), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: paths[2], size: small, rtt: 60 * time.Millisecond}, func(r *run) {
				var workers []*worker
				for _, at := range []site{r.far, r.near, r.far} {
					prefetch := 100
					if at == r.near {
						prefetch = 0
					}
					workers = append(workers, r.worker(at, serial, prefetch, 0))
					r.sleep(3 * time.Second)
				}
				s := r.readySender(r.near, serial)
				r.after(200*time.Millisecond, workers[0].close)
				r.after(170*time.Millisecond+lag, workers[1].close)
				for range 80 {
					s.send(1)
					r.sleep(5 * time.Millisecond)
				}
				r.awaitReceived(timeout, 80, workers...)
				r.checkOrder(workers[2])
			})
		})
	}
}

func TestSingleActive_IdleAddressesAreNotSwept(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[4], size: small}, func(r *run) {
		var workers []*worker
		for _, router := range r.routers {
			workers = append(workers, r.worker(site{router: router}, serial, 1, 0))
			r.sleep(time.Second)
		}
		r.sleep(2 * time.Minute)
		for _, router := range r.routers {
			router.Inside().Shared.Table.Active(func(a *forward.Address) {
				if strings.HasSuffix(a.Key, serial) {
					r.Errorf("%s still sweeps the address", router.ID)
				}
			})
		}
		s := r.readySender(r.near, serial)
		for _, w := range workers {
			s.send(1)
			r.awaitReceived(timeout, 1, w)
			w.close()
			r.sleep(time.Minute)
		}
	})
}

// A worker that attaches for each job costs idle producers no frames. They lose their credit only if it stays away.
func TestPollingWorkerLeavesIdleProducersAlone(t *testing.T) {
	for _, routers := range []string{"A", "A-B", "E1-A-E2"} {
		t.Run(routers, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: queuePath(routers), size: small}, func(r *run) {
				w := r.worker(r.far, retried, 1, 0)
				idle, busy := r.readySender(r.near, retried), r.readySender(r.near, retried)
				frames, onChange := 0, idle.onChange
				r.sleep(3 * sweepInterval)
				idle.onChange = func() { frames++ }
				for range 20 {
					w.close()
					r.sleep(300 * time.Millisecond)
					busy.send(1)
					w, _ = r.timeFirstMessage(retried)
				}
				if frames > 0 {
					r.Errorf("the idle producer got %d frames", frames)
				}
				idle.onChange = onChange
				w.close()
				r.await(3*sweepInterval, "the drain of the idle producer", func() bool { return idle.credit() == 0 })
				r.sleep(3 * sweepInterval)
				idle.send(1)
				if _, took := r.timeFirstMessage(retried); took > 50*time.Millisecond {
					r.Errorf("the drained producer's job came after %v", took)
				}
			})
		})
	}
}

// The dead-letter address has room for 40, and the queue refills it as fast as the reader takes them.
func TestDeadLettersFollowTheirReader(t *testing.T) {
	const count = 700
	scenario := func(f *fixture) {
		f.failingWorker(f.far, 100, badInput, isPoison)
		for range count / 100 {
			f.send(f.newSender(), 100, 100, traits{colour: "poison"})
		}
		f.sleep(5 * time.Second)
		reader := f.worker(f.near, dead, 100, 0)
		f.awaitReceived(sweepInterval/2, count, reader)
	}
	runQueueScenarios(t, map[string]queueScenario{"Backlog": {scenario, config.Address{DeadLetterAddress: dead}}})
}

// The worker's first poll waits for its election, and then for jobs that an edge router still has to release.
func TestSingleActive_FirstPollFindsJobs(t *testing.T) {
	for _, routers := range []string{"A-B-E", "E-A-B", "E1-A-E2", "E1-A-B-E2"} {
		for _, rtt := range []time.Duration{0, 2 * time.Millisecond, 150 * time.Millisecond} {
			t.Run(fmt.Sprint(routers, "/", rtt), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: queuePath(routers), size: small, rtt: rtt}, func(r *run) {
					for _, router := range r.routers {
						r.unlocked(func() { router.ReloadWith(config.Address{Prefix: "ledger", SingleActive: true, AcceptWhen: "queued"}) })
					}
					for i := range 10 {
						queue := fmt.Sprint("ledger/", i)
						r.leaveJobs(r.near, queue, 1)
						if _, jobs, took := r.timeFirstPoll(r.far, queue); jobs != 1 {
							r.Fatalf("the first poll of %s brought %d jobs in %v", queue, jobs, took)
						}
					}
				})
			})
		}
	}
}

// A producer that has lost its credit before the address became a work queue gets it back with the first worker.
func TestReloadToWorkQueueWakesBlockedProducers(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[0], size: small}, func(r *run) {
		section := config.Address{Prefix: "later", Distribution: config.Balanced}
		r.unlocked(func() { r.near.router.ReloadWith(section) })
		r.sender(r.near, "later").send(1)
		r.sleep(5 * time.Second)
		section.WorkQueue = true
		r.unlocked(func() { r.near.router.ReloadWith(section) })
		r.sleep(5 * time.Second)
		if _, took := r.timeFirstMessage("later"); took > 0 {
			r.Errorf("the first job came after %v", took)
		}
	})
}
