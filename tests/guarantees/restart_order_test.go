package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// An orderedRestart restarts routers while a queue with singleActive or messageGroups has a backlog, and its producer goes on.
type orderedRestart struct {
	*run
	queue  string
	worker *resident
	jobs   []*message // in the order in which they were accepted
}

func restartOrdered(t *testing.T, routers, queue, workerAt string, scenario func(*orderedRestart)) {
	p := path{routers: strings.Split(strings.TrimSuffix(routers, "-"), "-"), ring: strings.HasSuffix(routers, "-"), configure: func(o *bubble.Options) {
		withRollingQueues(o)
		o.MemoryLimit = 256 << 20 // for takeMemory
	}}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, func(r *run) {
		o := &orderedRestart{run: r, queue: queue}
		o.worker = &resident{router: workerAt, prefetch: 1, jobTime: time.Second}
		o.attachWorker()
		scenario(o)
	})
}

func (o *orderedRestart) at(id string) site {
	return site{router: o.routers[0].Mesh().Router(id)}
}

func (o *orderedRestart) attachWorker() {
	if w := o.worker; w.router != "" {
		w.workers = append(w.workers, o.run.worker(o.at(w.router), o.queue, w.prefetch, w.jobTime))
	}
}

// submit has n jobs of the given groups accepted, or of three groups.
func (o *orderedRestart) submit(id string, n int, groups ...string) []*message {
	o.Helper()
	if groups == nil {
		groups = []string{"a", "b", "c"}
	}
	first := len(o.messages)
	s := o.sender(o.at(id), o.queue)
	for i := range n {
		s.enqueue(1, traits{group: groups[i%len(groups)]}.template(100, false))
	}
	o.await(5*time.Second, "the outcomes", func() bool { return s.sent == n && !s.waiting() })
	s.close()
	o.jobs = append(o.jobs, o.messages[first:]...)
	return o.messages[first:]
}

func (o *orderedRestart) stop(id string) {
	o.unlocked(o.at(id).router.Stop)
	o.unlocked(o.at(id).router.Ended)
}

func (o *orderedRestart) start(id string) {
	o.unlocked(func() { o.at(id).router.Restart() })
	if o.worker.router == id {
		o.attachWorker()
	}
}

// wantOrder checks that all jobs are done, and that each was first finished after those before it.
func (o *orderedRestart) wantOrder() {
	o.Helper()
	o.await(10*time.Minute, "all jobs", func() bool { return !slices.ContainsFunc(o.jobs, isUnfinished) })
	last := make(map[string]int)
	seen := make(map[*message]bool)
	for _, w := range o.worker.workers {
		for _, m := range w.received {
			if !slices.ContainsFunc(m.verdicts, func(v verdict) bool { return v.by == w }) {
				continue
			}
			line := ""
			if o.queue == parcels {
				line = m.group
			}
			if !seen[m] && m.number < last[line] {
				o.Fatalf("%v was overtaken by message %d", m, last[line])
			}
			seen[m] = true
			last[line] = max(last[line], m.number)
		}
	}
}

// The first router has the producer. A name that ends in a hyphen stands for a ring.
func TestRestartOrder_ProducerReturns(t *testing.T) {
	for _, c := range []struct{ routers, workerAt string }{
		{"E-A", "A"}, {"E-A", "E"}, {"E-A-B", "B"}, {"E1-A-E2", "E2"}, {"A-B", "A"}, {"A-B", "B"}, {"A-B-C", "C"}, {"A-B-E", "E"},
	} {
		for _, queue := range []string{entries, parcels} {
			t.Run(fmt.Sprint(c.routers, "/", c.workerAt, "/", queue), func(t *testing.T) {
				restartOrdered(t, c.routers, queue, c.workerAt, func(o *orderedRestart) {
					first := o.path.routers[0]
					for range 2 {
						o.submit(first, 90)
						o.sleep(8 * time.Second)
						o.stop(first)
						o.start(first)
					}
					o.submit(first, 20)
					o.wantOrder()
				})
			})
		}
	}
}

// As behind a load balancer, the producer goes on at the next router as soon as its own begins to stop.
func TestRestartOrder_RollingRestart(t *testing.T) {
	for _, order := range []string{"ABC", "ACB", "BCA"} {
		for _, queue := range []string{entries, parcels} {
			t.Run(order+"/"+queue, func(t *testing.T) {
				restartOrdered(t, "A-B-C-", queue, "C", func(o *orderedRestart) {
					ids := strings.Split(order, "")
					o.submit(ids[0], 150)
					for i, id := range ids {
						o.unlocked(o.at(id).router.Stop)
						o.sleep(500 * time.Millisecond)
						o.submit(ids[(i+1)%len(ids)], 9)
						o.unlocked(o.at(id).router.Ended)
						o.start(id)
						o.sleep(8 * time.Second)
					}
					o.wantOrder()
				})
			})
		}
	}
}

// Each stop leaves a further backlog, and later stops bring the backlogs together in any order.
func TestRestartOrder_SeveralBacklogs(t *testing.T) {
	for _, c := range []struct{ routers, stops string }{
		{"A-B-C-D-", "B C A D"}, {"A-B-C-D-", "D B A C"}, {"E1-A-B-E2", "E1 E2 E1"}, {"E1-A-B-E2", "E1 E2 A"},
	} {
		for _, queue := range []string{entries, parcels} {
			t.Run(fmt.Sprint(c.routers, "/", c.stops, "/", queue), func(t *testing.T) {
				restartOrdered(t, c.routers, queue, "", func(o *orderedRestart) {
					for id := range strings.FieldsSeq(c.stops) {
						o.submit(id, 6)
						o.stop(id)
						o.start(id)
						o.sleep(11 * time.Second)
					}
					o.worker.router, o.worker.prefetch = "B", 4
					o.attachWorker()
					o.sleep(1500 * time.Millisecond)
					o.worker.workers[0].conn.abort() // its jobs must return to their places
					o.attachWorker()
					o.wantOrder()
				})
			})
		}
	}
}

// The backlog moves on to B, and the producer's router cannot reach it while A restarts.
func TestRestartOrder_RouterInBetweenRestarts(t *testing.T) {
	for _, first := range []string{"E", "C"} {
		for _, queue := range []string{entries, parcels} {
			t.Run(first+"/"+queue, func(t *testing.T) {
				restartOrdered(t, first+"-A-B", queue, "", func(o *orderedRestart) {
					o.submit(first, 40)
					o.stop(first)
					o.stop("A")
					o.start("A")
					o.worker.router = first
					o.start(first)
					o.sleep(11 * time.Second)
					o.submit(first, 12)
					o.stop("A")
					o.sleep(2 * time.Second)
					o.start("A")
					o.wantOrder()
				})
			})
		}
	}
}

// The router that has the backlog is full, so only the worker can save the jobs of the router that stops next.
func TestRestartOrder_RatherReorderedThanLost(t *testing.T) {
	restartOrdered(t, "A-B", entries, "", func(o *orderedRestart) {
		o.submit("A", 60)
		o.stop("A")
		o.worker.router = "A"
		o.start("A")
		o.sleep(11 * time.Second)
		later := o.submit("A", 1)[0]
		release := takeMemory(o.at("B").router)
		o.stop("A")
		release()
		if isUnfinished(later) {
			o.Error("the job is lost")
		}
	})
}

// The edge router can neither accept nor hand over these jobs, so it sends them ahead of credit. Their producer does not resend them.
func TestRestartOrder_JobsWithoutAnOutcome(t *testing.T) {
	for _, bytes := range []int{100, 200_000} {
		for _, next := range []string{"E1", "E2"} {
			t.Run(fmt.Sprint(bytes, "/", next), func(t *testing.T) {
				restartOrdered(t, "E1-A-B-E2", entries, "B", func(o *orderedRestart) {
					o.worker.workers[0].jobTime = 2 * time.Second
					send := func(id string, n int) {
						o.readySender(o.at(id), entries).enqueue(n, traits{durable: true}.template(bytes, false))
						o.sleep(2 * time.Second)
					}
					o.sleep(11 * time.Second)
					send("E1", 14)
					o.stop("E1")
					o.start("E1")
					send(next, 6)
					o.jobs = o.messages
					o.wantOrder()
				})
			})
		}
	}
}

// The edge router's jobs pass its interior router, which has no backlog, or whose backlog is done during its stop.
func TestRestartOrder_UplinkChangesWithoutAStall(t *testing.T) {
	for _, backlog := range []int{0, 2} {
		t.Run(fmt.Sprint(backlog), func(t *testing.T) {
			restartOrdered(t, "E-A-B", entries, "B", func(o *orderedRestart) {
				o.unlocked(func() { o.at("E").router.Join(o.at("B").router) })
				o.sleep(11 * time.Second)
				if backlog > 0 {
					o.submit("A", backlog)
				}
				o.submit("E", 10)
				o.sleep(500 * time.Millisecond)
				o.stop("A")
				o.await(14*time.Second, "all jobs", func() bool { return !slices.ContainsFunc(o.jobs, isUnfinished) })
			})
		})
	}
}

// One neighbour is full, and the other takes the later job, which must not go to the worker meanwhile.
func TestRestartOrder_RefusedJobKeepsItsPlace(t *testing.T) {
	for _, full := range []string{"B", "C"} {
		t.Run(full, func(t *testing.T) {
			restartOrdered(t, "A-B-C-", entries, "", func(o *orderedRestart) {
				o.submit("A", 60)
				o.stop("A")
				o.worker.router = "A"
				o.start("A")
				o.sleep(11 * time.Second)
				o.submit("A", 1)
				release := takeMemory(o.at(full).router)
				o.stop("A")
				release()
				o.start("A")
				o.wantOrder()
			})
		})
	}
}

func TestRestartOrder_WorkerComesMuchLater(t *testing.T) {
	for _, queue := range []string{entries, parcels} {
		for _, workerAt := range []string{"E", "A"} {
			t.Run(queue+"/"+workerAt, func(t *testing.T) {
				restartOrdered(t, "E-A", queue, "", func(o *orderedRestart) {
					o.submit("E", 30)
					o.stop("E")
					o.start("E")
					o.submit("E", 30)
					o.sleep(6 * time.Minute)
					o.worker.router = workerAt
					o.attachWorker()
					o.wantOrder()
				})
			})
		}
	}
}

// The groups "a" and "b" have different bits in a claim, and "b" shares its bit with sharesWithB.
func TestRestartOrder_FailingGroup(t *testing.T) {
	const sharesWithB = "g71"
	restartOrdered(t, "E-A", parcels, "", func(o *orderedRestart) {
		failing := o.submit("E", 2, "a", "b")[1]
		o.stop("E")
		o.start("E")
		later := o.submit("E", 3, "a", "", sharesWithB)
		w := o.run.worker(o.at("A"), parcels, 10, 24*time.Hour)
		finishOthers := func(d time.Duration) {
			for range d / time.Second {
				o.sleep(time.Second)
				for _, held := range slices.Clone(w.pending) {
					if held.message != failing {
						o.finish(w, held.message, messaging.Accepted)
					}
				}
			}
		}
		finishOthers(5 * time.Second)
		if isUnfinished(later[0]) || isUnfinished(later[1]) || !isUnfinished(later[2]) {
			o.Fatalf("while one group hangs, the worker has got %v", w.received)
		}
		finishOthers(6 * time.Minute)
		if isUnfinished(later[2]) {
			o.Error("the wait for the hanging group has no end")
		}
	})
}

// An edge router in a tenant knows the queues by their short names, and must not hear of those outside.
func TestRestartOrder_EdgeInATenant(t *testing.T) {
	for _, stops := range []string{"E", "B"} {
		t.Run(stops, func(t *testing.T) {
			executeWithoutLedger(t, tenantLine("E-A-B", "", confineEdges), func(r *run) {
				o := &orderedRestart{run: r, queue: entries, worker: &resident{}}
				o.submit(stops, 5)
				o.stop(stops)
				o.start(stops)
				o.sleep(11 * time.Second)
				var want []string
				if stops == "E" {
					want = []string{"M0" + entries}
				}
				if got := slices.Collect(o.at("E").router.Inside().Shared.Table.Precedence.All); !slices.Equal(got, want) {
					o.Errorf("the edge router knows claims for %q, want %q", got, want)
				}
			})
		})
	}
}
