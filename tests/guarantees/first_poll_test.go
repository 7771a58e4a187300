package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness/slow"
)

// queuePath has the work queue "queued", which accepts jobs without a worker.
func queuePath(routers string) path {
	return path{name: routers, routers: strings.Split(routers, "-"), configure: withDeadLetters}
}

// leaveJobs has n jobs accepted at a router, from a sender that then closes.
func (r *run) leaveJobs(at site, address string, n int) {
	r.Helper()
	s := r.readySender(at, address)
	s.send(n)
	r.await(timeout, "the outcomes", func() bool { return s.sent == n && !s.waiting() })
	s.close()
	r.sleep(2 * sweepInterval)
}

// timeFirstPoll attaches a worker that drains at once. It returns the number of jobs and the duration of that poll.
func (r *run) timeFirstPoll(at site, address string) (w *worker, jobs int, took time.Duration) {
	r.Helper()
	w = r.worker(at, address, 0, 0)
	r.sleep(0)
	r.await(timeout, "the attach", w.open)
	began := time.Now()
	return w, w.poll(1), time.Since(began).Round(100 * time.Millisecond)
}

// The whole round trip is at one hop of the path, which the worker's router may know nothing about, or is spread over all.
func TestFirstPollFindsDistantJobs(t *testing.T) {
	slow.Matrix(t, 3)
	for _, routers := range []string{"E-A", "A-E", "A-B", "E1-A-E2", "A-B-C", "E-A-B", "E1-A-B-C-E2"} {
		p := queuePath(routers)
		for p.slowHop = range len(p.routers) {
			for _, rtt := range []time.Duration{0, 300 * time.Millisecond} {
				if rtt == 0 && p.slowHop > 0 {
					continue
				}
				t.Run(fmt.Sprint(routers, "/", p.slowHop, "/", rtt), func(t *testing.T) {
					executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}, rtt: rtt}, func(r *run) {
						r.leaveJobs(r.near, queued, 3)
						for i := range 3 {
							w, jobs, took := r.timeFirstPoll(r.far, queued)
							if jobs != 1 {
								r.Fatalf("the first poll of worker %d brought %d jobs in %v", i, jobs, took)
							}
							w.close()
							r.sleep(3 * time.Second)
						}
					})
				})
			}
		}
	}
}

func TestFirstPollWaitsForALongUplink(t *testing.T) {
	for _, routers := range []string{"A-E", "E-A", "A-B"} {
		t.Run(routers, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: queuePath(routers), size: size{bytes: 100}, rtt: 800 * time.Millisecond}, func(r *run) {
				r.leaveJobs(r.near, queued, 1)
				if _, jobs, took := r.timeFirstPoll(r.far, queued); jobs != 1 {
					r.Errorf("the first poll brought %d jobs in %v", jobs, took)
				}
			})
		})
	}
}

func TestFirstPollGetsTheWholeBacklog(t *testing.T) {
	for _, routers := range []string{"A-B", "A-B-E", "E-A-B", "E1-A-B-E2"} {
		t.Run(routers, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: queuePath(routers), size: size{bytes: 100}, rtt: 3 * time.Millisecond}, func(r *run) {
				r.leaveJobs(r.near, queued, 8)
				w := r.worker(r.far, queued, 0, 0)
				r.await(timeout, "the attach", w.open)
				if jobs := w.poll(10); jobs != 8 {
					r.Errorf("the first poll brought %d of 8 jobs", jobs)
				}
			})
		})
	}
}

// The edge router has not offered its backlog, because its own worker was the only one.
func TestFirstPollBesideABusyWorker(t *testing.T) {
	executeWithoutLedger(t, cell{path: queuePath("E-A"), size: size{bytes: 100}, rtt: 20 * time.Millisecond}, func(r *run) {
		r.worker(r.near, queued, 0, 0)
		r.leaveJobs(r.near, queued, 1)
		if _, jobs, took := r.timeFirstPoll(r.far, queued); jobs != 1 {
			r.Errorf("the first poll brought %d jobs in %v", jobs, took)
		}
	})
}

// An empty queue is answered within a few round trips, and the answer says nothing about the next poll.
func TestFirstPollOfAnEmptyQueue(t *testing.T) {
	for _, routers := range []string{"A", "A-B", "A-E", "E-A", "E1-A-E2", "E1-A-B-E2"} {
		t.Run(routers, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: queuePath(routers), size: size{bytes: 100}, rtt: 30 * time.Millisecond}, func(r *run) {
				s := r.readySender(r.near, queued)
				for _, pause := range []time.Duration{0, tick, propagation, 5 * time.Second} {
					w, jobs, took := r.timeFirstPoll(r.far, queued)
					if jobs != 0 || took > 100*time.Millisecond {
						r.Errorf("the poll of an empty queue brought %d jobs in %v", jobs, took)
					}
					w.close()
					r.sleep(pause)
					s.send(1)
					r.await(timeout, "the outcome", func() bool { return !s.waiting() })
					r.sleep(r.rtt)
					if w, jobs, _ = r.timeFirstPoll(r.far, queued); jobs != 1 {
						r.Fatalf("%v after an empty poll, a new worker's poll missed a job", pause)
					}
					w.close()
					r.sleep(3 * time.Second) // until a distant router stops asking for credit for the jobs that it expects
				}
			})
		})
	}
}

// workerPollsOnce is a probe of the mixed test: jobs wait at one router, and a new worker at any router drains at once.
func (m *mixed) workerPollsOnce() {
	p := m.startProbe("a new worker's first poll gets a job", 2)
	if p == nil {
		return
	}
	p.queue = fmt.Sprint(stoppedQueue, "/polled", len(m.probes))
	client, poller := p.connect(p.sites[0]), p.connect(p.sites[1])
	var w *worker
	p.send(client, p.queue, 1)
	p.later(func() {
		w = p.receiveOn(poller, p.queue, 0)
		w.onChange = func() {
			if w.open() {
				w.onChange = w.step
				w.grant(1, true)
			}
		}
	})
	p.await(func() bool {
		answered := w != nil && w.drain && w.credit() == 0
		return answered && (len(w.received) == 1 || m.delaysReports(p.begin))
	})
}

// delaysReports reports whether a backlog may have been out of reach of a first poll since a time.
func (m *mixed) delaysReports(since time.Time) bool {
	stalled := slices.ContainsFunc(m.network.stalls, func(p *period) bool { return p.overlaps(since, time.Now()) })
	return stalled || m.thin || m.memoryLimit || m.rtt*time.Duration(len(m.cables)) > 300*time.Millisecond
}
