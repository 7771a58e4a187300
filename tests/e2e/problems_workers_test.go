package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

var jobQueues = bubble.Options{
	Configure: func(c *config.Config) { c.Router.StuckDelivery = 30 * time.Second },
	Addresses: []config.Address{
		{Prefix: "jobs", WorkQueue: true},
		{Prefix: "long", WorkQueue: true, UnsettledTimeout: 6 * time.Minute},
	},
}

// A timedWorker runs as many jobs at once as it has slots, and each takes the same time.
type timedWorker struct {
	*peer.Peer
	slots, done uint32
	jobTime     time.Duration
	begun       []time.Time
}

func newTimedWorker(r *bubble.Router, address string, slots uint32, jobTime time.Duration) *timedWorker {
	return &timedWorker{Peer: r.Receiver("worker", address, slots), slots: slots, jobTime: jobTime}
}

func (w *timedWorker) step() {
	for range w.All("transfer") {
		w.begun = append(w.begun, time.Now())
	}
	for len(w.begun) > 0 && time.Since(w.begun[0]) >= w.jobTime {
		w.Write(peer.Accept(w.done), peer.Flow(0, w.done+1, w.slots))
		w.begun, w.done = w.begun[1:], w.done+1
	}
}

func (c *anonymousClient) submit(n int, to string) {
	for range n {
		c.send(to, messaging.Header{})
	}
}

func TestProblems_WorkersFallBehind(t *testing.T) {
	slow.UnderRace(t)
	for _, address := range []string{"plain", "jobs", "long"} {
		t.Run(address, func(t *testing.T) {
			ways(t, jobQueues, func(n *network, from, to *bubble.Router) {
				w := newTimedWorker(to, address, 1, 0)
				n.Soon()
				out := &anonymousClient{Peer: from.Sender("shop", address), t: t}
				run := func(seconds, rate int) {
					for range seconds {
						out.submit(rate, address)
						w.step()
						wait(1)
					}
				}
				run(25, 3)
				wantRootProblems(n, "at first")
				run(15, 3)
				wantRootProblems(n, "for long", fmt.Sprintf("slow-subscriber %s [worker]", address))
				w.slots = 200
				run(2, 0)
				wantRootProblems(n, "a moment later", fmt.Sprintf("slow-subscriber %s [worker]", address))
				run(3, 0)
				wantRootProblems(n, "when it has caught up")
			})
		})
	}
}

// Between two jobs, a worker far from the backlog has credit for a round trip. That does not mean that it has caught up.
func TestProblems_DistantWorkersFallBehind(t *testing.T) {
	slow.Test(t)
	slow.UnderRace(t)
	const ms, tick = time.Millisecond, 10 * time.Millisecond
	loads := []struct {
		address        string
		slots          uint32
		jobs           int
		every, jobTime time.Duration
	}{
		{"jobs/many", 4, 1, 200 * ms, 1710 * ms},
		{"jobs/one", 1, 1, 250 * ms, 410 * ms},
		{"plain", 1, 1, 500 * ms, 2710 * ms},
		{"jobs/bursts", 1, 6, 9000 * ms, 170 * ms},
		{"jobs/steady", 4, 1, 500 * ms, 170 * ms},
	}
	want := []string{"slow-subscriber jobs/many", "slow-subscriber jobs/one", "slow-subscriber plain"}
	for _, way := range []string{"A-B", "E-B", "A-F", "E-F"} {
		for _, rtt := range []time.Duration{20 * ms, 150 * ms} {
			t.Run(fmt.Sprint(way, "/", rtt), bubbles(func(t *testing.T) {
				n := distantEdgeNetwork(t, jobQueues, rtt)
				from, to := n.at(way[:1]), n.at(way[2:])
				var workers []*timedWorker
				var senders []*anonymousClient
				for _, l := range loads {
					in, out := to.Connect("worker"), from.Connect("shop")
					in.Write(peer.Receiving("in", 0, l.address), peer.Flow(0, 0, l.slots))
					out.Write(peer.Sending("out", 0, l.address))
					workers = append(workers, &timedWorker{Peer: in, slots: l.slots, jobTime: l.jobTime})
					senders = append(senders, &anonymousClient{Peer: out, t: t})
				}
				wait(5)
				for at := time.Duration(0); at < 45*time.Second; at += tick {
					for i, l := range loads {
						if at%l.every == 0 {
							senders[i].submit(l.jobs, l.address)
						}
						workers[i].step()
					}
					time.Sleep(tick)
					if at < 40*time.Second || at%time.Second != 0 {
						continue
					}
					if got := slices.Sorted(slices.Values(problems(to))); !slices.Equal(got, want) {
						t.Fatalf("after %v, the problems are %q, want %q", at, got, want)
					}
				}
			}))
		}
	}
}

// The timeout excuses a worker only while it has a job.
func TestProblems_WorkerOutlastsTheTimeout(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, jobQueues)
		r.Receiver("worker", "long", 1)
		newAnonymousClient(t, r).submit(2, "long")
		wait(355)
		wantProblems(t, "within the timeout", r)
		if s := r.Inside().Snapshot(); s.Stuck != 1 || s.LinksStuck != 0 {
			t.Errorf("%d stuck deliveries on %d stuck links would raise SluiceMessageNeverSettled", s.Stuck, s.LinksStuck)
		}
		wait(50)
		wantProblems(t, "after it", r, "stuck-receiver long")
	})(t)
}

func TestProblems_LongJobWithoutTimeout(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, jobQueues)
		r.Receiver("worker", "jobs", 1)
		newAnonymousClient(t, r).submit(1, "jobs")
		wait(45)
		if list := r.Inside().Problems(); len(list) != 1 || !strings.Contains(list[0].Advice, "unsettledTimeoutSeconds") {
			t.Errorf("the advice does not name the setting: %+v", list)
		}
	})(t)
}

// Ten minutes with bursts, five-minute jobs and a rolling restart.
func TestProblems_NoneForBusyWorkers(t *testing.T) {
	slow.Test(t)
	bubbles(func(t *testing.T) {
		n := edgeNetwork(t, jobQueues)
		routers := []*bubble.Router{n.e, n.Router("A"), n.Router("B"), n.f}
		loads := []struct {
			address     string
			slots       uint32
			jobTime     time.Duration
			jobs, every int // seconds
			wantDone    uint32
		}{
			{"jobs/burst", 2, 0, 30, 60, 1000},
			{"jobs/parallel", 30, 20 * time.Second, 1, 2, 1000},
			{"long/burst", 1, 0, 100, 600, 400},
			{"long/serial", 1, 5 * time.Minute, 2, 600, 4},
			{"long/parallel", 40, 5 * time.Minute, 1, 10, 40},
		}
		senders, workers := make([]*anonymousClient, len(routers)), make([][]*timedWorker, len(routers))
		connect := func(i int) {
			senders[i], workers[i] = newAnonymousClient(t, routers[i]), nil
			for _, l := range loads {
				workers[i] = append(workers[i], newTimedWorker(routers[i], fmt.Sprint(l.address, i), l.slots, l.jobTime))
			}
		}
		for i := range routers {
			connect(i)
		}
		n.Soon()
		done := make([]uint32, len(loads))
		for second := range 600 {
			for i, r := range routers {
				for k, l := range loads {
					if second%l.every == 0 {
						senders[i].submit(l.jobs, fmt.Sprint(l.address, len(routers)-1-i))
					}
					before := workers[i][k].done
					workers[i][k].step()
					done[k] += workers[i][k].done - before
				}
				if len(problems(r)) > 0 {
					t.Fatalf("after %d s, router %s reports %+v", second, r.ID, r.Inside().Problems())
				}
				if second == 430+30*i {
					r.Stop()
					routers[i] = r.Restart()
					connect(i)
				}
			}
			wait(1)
		}
		for k, l := range loads {
			if done[k] < l.wantDone {
				t.Errorf("%s: only %d jobs are done", l.address, done[k])
			}
		}
	})(t)
}

func TestProblems_HungWorkerWhileOthersKeepUp(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, jobQueues)
		hung := r.Receiver("hung", "long", 1)
		newAnonymousClient(t, r).submit(1, "long")
		wait(1)
		healthy := newTimedWorker(r, "long", 1, 0)
		for range 370 {
			wait(1)
			healthy.step()
		}
		if healthy.done != 1 {
			t.Fatalf("the healthy worker has done %d jobs, want 1", healthy.done)
		}
		wantProblems(t, "just after the timeout", r)
		wait(35)
		wantProblems(t, "while the job may merely be late", r)
		wait(360)
		const want = `hung (pipe) asks for no more jobs from "long"; an earlier message has timed out there`
		if list := r.Inside().Problems(); len(list) != 1 || list[0].Text != want {
			t.Errorf("the problems are %+v, want %q", list, want)
		}
		hung.Write(peer.Flow(0, 1, 1))
		wait(2)
		wantProblems(t, "when it asks again", r)
	})(t)
}
