package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

// These tests stop routers whose backlogs are too large for a watermark, a reader, a line or the memory of a neighbour.

// wantAcceptedDone lets fast receivers at these routers take all jobs, and checks that each accepted one is done.
func (r *run) wantAcceptedDone(queue string, routers ...*bubble.Router) {
	r.Helper()
	for _, router := range routers {
		r.worker(site{router: router}, queue, 500, 0)
		r.worker(site{router: router}, dead, 500, 0)
	}
	for _, w := range r.workers {
		w.jobTime = 0
	}
	isLost := func(m *message) bool { return m.hasOutcome && m.outcome == messaging.StateAccepted && isUnfinished(m) }
	r.await(time.Minute, "all accepted jobs", func() bool { return !slices.ContainsFunc(r.messages, isLost) })
}

// Producers have filled the queues of both routers beyond their watermarks.
func TestBacklog_FullQueueFitsIntoAFullNeighbour(t *testing.T) {
	for _, line := range []string{"A-B", "E-A"} {
		c := queueLine(line)
		c.path.configure = withLoadedQueues
		executeWithoutLedger(t, c, func(r *run) {
			r.worker(r.far, imports, 10, 20*time.Millisecond)
			for _, at := range []site{r.near, r.near, r.near, r.far} {
				r.sender(at, imports).send(2000)
			}
			r.sleep(time.Second)
			r.timeShutdown(r.near.router)
			r.wantLogged(r.near.router, 0, "jobs are lost")
			r.wantAcceptedDone(imports, r.far.router)
		})
	}
}

// The reader stores a tenth of the backlog in time, and the line needs four seconds for the rest.
func TestBacklog_SlowReaderDoesNotDelayTheHandover(t *testing.T) {
	c := queueLine("A-B")
	c.path.bandwidth = 4e6
	c.size = size{bytes: 2000}
	executeWithoutLedger(t, c, func(r *run) {
		r.worker(r.near, queued, 10, 100*time.Millisecond)
		r.worker(r.near, dead, 10, 80*time.Millisecond)
		r.sendAndLeave(queued, queued, 1000)
		r.timeShutdown(r.near.router)
		r.wantAcceptedDone(queued, r.far.router)
	})
}

// Each backlog is just within the capacity of the line, the worker and the reader together.
func TestBacklog_UsesAllCapacity(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		line, queue string
		bandwidth   int64
		rtt         time.Duration
		bytes       int
		attach      func(r *run)
	}{
		"long line": {"A-B", queued, 1e6, 300 * ms, 1000, func(r *run) { r.worker(r.near, queued, 1, time.Hour) }},
		"reader beside a slow uplink": {"E-A", queued, 4e6, 150 * ms, 8000, func(r *run) {
			r.worker(r.near, dead, 100, 5*ms)
			r.worker(r.far, queued, 10, time.Second)
		}},
		"single worker that is a little late": {"A-B", entries, 4.7e6, 20 * ms, 8000, func(r *run) { r.worker(r.near, entries, 10, 10*ms) }},
	} {
		t.Run(name, func(t *testing.T) {
			line := rollingLine(c.line)
			line.path.bandwidth = c.bandwidth
			line.rtt = c.rtt
			line.size = size{bytes: c.bytes}
			executeWithoutLedger(t, line, func(r *run) {
				r.sendAndLeave(c.queue, c.queue, 900)
				c.attach(r)
				r.sleep(propagation)
				r.timeShutdown(r.near.router)
				r.wantAcceptedDone(c.queue, r.far.router)
			})
		})
	}
}

// The worker is too slow for the backlog, but has the time to finish what it has prefetched before the recall.
func TestBacklog_PrefetchedJobsDoNotRunTwice(t *testing.T) {
	c := queueLine("A-B")
	c.size = size{bytes: 1000}
	executeWithoutLedger(t, c, func(r *run) {
		r.sendAndLeave(queued, queued, 900)
		r.worker(r.far, dead, 100, 0)
		r.worker(r.far, queued, 10, 50*time.Millisecond)
		r.sleep(propagation)
		r.timeShutdown(r.near.router)
		r.sleep(5 * time.Second)
		r.wantAcceptedDone(queued, r.far.router)
		if i := slices.IndexFunc(r.messages, func(m *message) bool { return acceptances(m) > 1 }); i >= 0 {
			r.Errorf("%v was done twice", r.messages[i])
		}
	})
}

// stopsBetween makes B of the line A-B-C the near end, and gives it these lines to A and C. A gets the older connection.
func (r *run) stopsBetween(toA, toC *bubble.Link) {
	mesh := r.near.router.Mesh()
	mesh.SetLinkBetween("B", "A", toA)
	mesh.SetLinkBetween("B", "C", toC)
	for _, cable := range r.line {
		r.unlocked(cable.Reset)
		r.sleep(5 * time.Second)
	}
	r.near = site{router: r.routers[1]}
}

// B has two neighbours. A has the older connection, and a line that cannot carry the backlog in time.
func TestBacklog_UnequalLines(t *testing.T) {
	pairs := map[string][2]*bubble.Link{
		"distant":          {{RTT: 80 * time.Millisecond, Bandwidth: 1e6}, {RTT: time.Millisecond}},
		"near but narrow":  {{RTT: time.Millisecond, Bandwidth: 1e6}, {RTT: 80 * time.Millisecond}},
		"very narrow":      {{RTT: time.Millisecond, Bandwidth: 200e3}, {RTT: 20 * time.Millisecond}},
		"both are needed":  {{RTT: 20 * time.Millisecond, Bandwidth: 3e6}, {RTT: 20 * time.Millisecond, Bandwidth: 3e6}},
		"both are distant": {{RTT: 300 * time.Millisecond, Bandwidth: 20e6}, {RTT: 300 * time.Millisecond, Bandwidth: 20e6}},
	}
	for i, name := range sortedKeys(pairs) {
		lines := pairs[name]
		for j, kind := range []string{"no worker", "slow worker", "ordered", "many queues", "small first job"} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				slow.Diagonal(t, 3, i, j)
				c := rollingLine("A-B-C")
				c.size = size{bytes: 4000}
				executeWithoutLedger(t, c, func(r *run) {
					r.stopsBetween(lines[0], lines[1])
					queues := []string{queued}
					switch kind {
					case "slow worker":
						r.worker(r.near, queued, 10, 100*time.Millisecond)
					case "ordered":
						queues = []string{entries}
					case "many queues":
						queues = numberedQueues(20)
					case "small first job":
						first := r.readySender(r.near, queued)
						first.size = 20
						first.autoClose = true
						first.send(1)
						r.sleep(100 * time.Millisecond)
					}
					for _, queue := range queues {
						r.sendAndLeave(queue, queue, 1000/len(queues))
					}
					r.timeShutdown(r.near.router)
					r.wantLogged(r.near.router, 0, "at shutdown")
					for _, queue := range queues {
						r.worker(site{router: r.routers[0]}, queue, 500, 0)
						r.worker(site{router: r.routers[2]}, queue, 500, 0)
					}
					r.sleep(15 * time.Second)
					r.wantAllDone()
				})
			})
		}
	}
}

func numberedQueues(n int) (queues []string) {
	for i := range n {
		queues = append(queues, fmt.Sprint(queued, "/", i))
	}
	return queues
}

// A line that is fast enough gets the whole backlog, so that an ordered queue is not split.
func TestBacklog_StaysWithTheNearestNeighbour(t *testing.T) {
	c := rollingLine("A-B-C")
	c.size = size{bytes: 4000}
	executeWithoutLedger(t, c, func(r *run) {
		r.near.router.Mesh().SetLinkBetween("B", "C", &bubble.Link{RTT: shortRTT / 10, Bandwidth: 8e6})
		r.unlocked(r.line[1].Reset)
		r.sleep(5 * time.Second)
		r.near = site{router: r.routers[1]}
		r.sendAndLeave(entries, entries, 500)
		r.timeShutdown(r.near.router)
		w := r.worker(r.far, entries, 100, 0)
		r.awaitReceived(timeout, 500, w)
		r.checkOrder(w)
	})
}

// A takes the first part of the excess, and then has no memory. The rest must turn to C early, because its line is narrow.
func TestBacklog_NeighbourRefusesLater(t *testing.T) {
	c := changedLine("A-B-C", "A", func(c *config.Config) { c.Router.MemoryLimit = 256 << 20 })
	c.size = size{bytes: 2000}
	executeWithoutLedger(t, c, func(r *run) {
		a := r.near.router
		r.stopsBetween(&bubble.Link{RTT: 40 * time.Millisecond}, &bubble.Link{RTT: 60 * time.Millisecond, Bandwidth: 4e6})
		r.worker(r.near, queued, 1, 200*time.Millisecond)
		r.sendAndLeave(queued, queued, 1000)
		r.unlocked(r.near.router.Stop)
		r.await(timeout, "the first offer", func() bool { return a.Address(queued) != nil && a.Address(queued).Measure().Waiting > 50 })
		release := takeMemory(a)
		r.unlocked(r.near.router.Ended)
		release()
		r.wantAcceptedDone(queued, a, r.far.router)
	})
}

// The lines pause for half a second when the handover begins. That says nothing about their capacity.
func TestBacklog_ShortStall(t *testing.T) {
	stallAtFirstOffer := func(r *run, queue string, lines ...*bubble.Link) {
		a := r.near.router.Address(queue)
		backlog := a.Measure().Waiting
		r.unlocked(r.near.router.Stop)
		for a.Measure().Waiting == backlog {
			r.sleep(time.Millisecond)
		}
		for _, line := range lines {
			line.Stall(500 * time.Millisecond)
		}
		r.unlocked(r.near.router.Ended)
	}
	newLine := func() *bubble.Link { return &bubble.Link{RTT: 20 * time.Millisecond} }

	t.Run("an ordered queue is not split", func(t *testing.T) {
		c := rollingLine("A-B-C")
		c.size = size{bytes: 4000}
		executeWithoutLedger(t, c, func(r *run) {
			toA, toC := newLine(), newLine()
			r.stopsBetween(toA, toC)
			r.sendAndLeave(entries, entries, 500)
			stallAtFirstOffer(r, entries, toA, toC)
			w := r.worker(site{router: r.routers[0]}, entries, 100, 0)
			r.awaitReceived(timeout, 500, w)
			r.checkOrder(w)
		})
	})
	t.Run("the jobs that a hung worker returns at the end still leave", func(t *testing.T) {
		c := rollingLine("A-B-C")
		c.size = size{bytes: 200}
		executeWithoutLedger(t, c, func(r *run) {
			toA, toC := newLine(), newLine()
			r.stopsBetween(toA, toC)
			r.worker(r.near, queued, 100, time.Hour)
			r.sendAndLeave(queued, queued, 101)
			stallAtFirstOffer(r, queued, toA, toC)
			r.wantAcceptedDone(queued, r.routers[0], r.far.router)
		})
	})
	t.Run("an edge router makes no dead letters", func(t *testing.T) {
		c := rollingLine("E-A")
		c.size = size{bytes: 8000}
		executeWithoutLedger(t, c, func(r *run) {
			line := newLine()
			r.near.router.Mesh().SetLink(line)
			r.unlocked(r.line[0].Reset)
			r.sleep(5 * time.Second)
			reader := r.worker(r.near, dead, 100, 0)
			r.worker(r.far, queued, 1, time.Second)
			r.sendAndLeave(queued, queued, 900)
			r.sleep(propagation)
			stallAtFirstOffer(r, queued, line)
			if len(reader.received) > 0 {
				r.Errorf("%d dead letters", len(reader.received))
			}
		})
	})
}

// The line to A is too slow for the other queue, but not for the ordered one.
func TestBacklog_SmallOrderedQueueIsNotSplit(t *testing.T) {
	c := rollingLine("A-B-C")
	c.size = size{bytes: 4000}
	executeWithoutLedger(t, c, func(r *run) {
		r.stopsBetween(&bubble.Link{RTT: time.Millisecond, Bandwidth: 1e6}, &bubble.Link{RTT: 80 * time.Millisecond})
		r.sendAndLeave(queued, queued, 1000)
		r.sendAndLeave(entries, entries, 80)
		r.timeShutdown(r.near.router)
		r.wantLogged(r.near.router, 0, "at shutdown")
		w := r.worker(site{router: r.routers[0]}, entries, 100, 0)
		r.awaitReceived(timeout, 80, w)
		r.checkOrder(w)
	})
}

// The healthy worker finishes the queued jobs in time. Only the jobs of the hung worker become dead letters.
func TestBacklog_HungWorkerBesideAHealthyOne(t *testing.T) {
	c := queueLine("A-B")
	c.size = size{bytes: 1000}
	executeWithoutLedger(t, c, func(r *run) {
		reader := r.worker(r.near, dead, 100, 0)
		r.worker(r.near, queued, 300, time.Hour)
		r.sendAndLeave(queued, queued, 900)
		healthy := r.worker(r.near, queued, 5, 10*time.Millisecond)
		r.timeShutdown(r.near.router)
		if len(healthy.received) < 600 || len(reader.received) > 300 {
			r.Errorf("the healthy worker has got %d jobs, and the reader %d", len(healthy.received), len(reader.received))
		}
		r.wantAcceptedDone(queued, r.far.router)
	})
}

// The neighbour's memory limit lets a user create far fewer queues.
func TestBacklog_ManyQueues(t *testing.T) {
	const count = 700
	for _, line := range []string{"E-A", "A-B"}[:slow.Size(1, 2)] {
		c := changedLine(line, line[2:], func(c *config.Config) { c.Router.MemoryLimit = 16 << 20 })
		executeWithoutLedger(t, c, func(r *run) {
			s := r.readySender(r.near, "")
			for _, queue := range numberedQueues(count) {
				s.sendWith(1, raw.To(queue))
			}
			r.await(timeout, "the outcomes", func() bool { return s.sent == count && !s.waiting() })
			r.timeShutdown(r.near.router)
			r.wantLogged(r.near.router, 0, "at shutdown")
			for _, queue := range numberedQueues(count) {
				if a := r.far.router.Address(queue); a == nil || a.Measure().Waiting != 1 {
					r.Fatalf("%s: the neighbour lacks the job of %s", line, queue)
				}
			}
		})
	}
}

// A is offered more than its memory holds. It takes a part, C takes the rest, and A still accepts the jobs of its own client.
func TestBacklog_NeighbourKeepsMemoryForItsClients(t *testing.T) {
	for _, count := range []int{1, 100} {
		c := changedLine("A-B-C", "A", func(c *config.Config) { c.Router.MemoryLimit = 16 << 20 })
		c.size = size{bytes: 30_000}
		executeWithoutLedger(t, c, func(r *run) {
			tight := r.near
			r.near = site{router: r.routers[1]}
			for _, queue := range numberedQueues(count) {
				r.sendAndLeave(queue, queue, 500/count)
			}
			r.timeShutdown(r.near.router)
			r.wantLogged(r.near.router, 0, "at shutdown")
			memory := tight.router.Memory()
			if available := memory.Available(); available < 256<<10 || available > 2<<20 {
				r.Errorf("%d queues: the neighbour has %d bytes available", count, available)
			}
			own := r.readySender(tight, queued)
			own.size = 1000
			own.send(100)
			r.await(time.Second, "the outcomes of the neighbour's own client", func() bool { return own.sent == 100 && !own.waiting() })
		})
	}
}

// No router comes back, and the reader needs the time of all three stops.
func TestBacklog_WholeMeshStopsWithASlowReader(t *testing.T) {
	for _, c := range []struct {
		jobs, bytes int
		readerTime  time.Duration
		hasWorker   bool
	}{
		{170, 10, 20 * time.Millisecond, true},
		{170, 10, 20 * time.Millisecond, false},
		{600, 2000, 6 * time.Millisecond, true},
		{900, 2000, 6 * time.Millisecond, false},
		{250, 4000, 22 * time.Millisecond, false},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			ring := queueLine("A-B-C")
			ring.path.ring = true
			ring.size = size{bytes: c.bytes}
			executeWithoutLedger(t, ring, func(r *run) {
				for _, router := range r.routers {
					r.near = site{router: router}
					r.sendAndLeave(queued, queued, c.jobs)
				}
				r.worker(r.far, dead, 10, c.readerTime)
				if c.hasWorker {
					r.worker(r.far, queued, 10, time.Second)
				}
				r.sleep(propagation)
				for _, router := range r.routers {
					r.timeShutdown(router)
				}
				r.wantAllDone()
			})
		})
	}
}

// The queues have more jobs than a neighbour is offered at a time.
func TestBacklog_OfManyQueues(t *testing.T) {
	const queues, jobs = 170, 200
	c := queueLine("E-A")
	c.path.bandwidth = 10e6
	executeWithoutLedger(t, c, func(r *run) {
		for i := range queues {
			name := fmt.Sprint(queued, "/", i)
			r.sendAndLeave(name, name, jobs)
		}
		r.timeShutdown(r.near.router)
		r.wantLogged(r.near.router, 0, "jobs are lost")
		for i := range queues {
			if got := r.far.router.Address(fmt.Sprint(queued, "/", i)).Measure().Waiting; got != jobs {
				r.Errorf("queue %d has %d jobs at the neighbour, want %d", i, got, jobs)
			}
		}
	})
}
