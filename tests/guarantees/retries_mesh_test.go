package guarantees

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A failed job gets to every worker, although the routers whose workers have refused it have credit to spare.
func TestRetries_WorkersAtManyRouters(t *testing.T) {
	slow.Matrix(t, 3)
	scenarios := map[string]func(*fixture){
		"Poison": poisonJobsVisitEveryRouter(1, false), "Several": poisonJobsVisitEveryRouter(12, false),
		"Traffic": poisonJobsVisitEveryRouter(1, true), "OneHealthy": jobFindsTheHealthyRouter(deliveryFailed),
		"Released": jobFindsTheHealthyRouter(messaging.Released), "Behind": jobFindsItsRouterBehindAnother,
	}
	for _, mesh := range []struct {
		sender, workers string
		n               int
	}{{"A", "W", 6}, {"E", "W", 6}, {"A", "E", 6}, {"E", "E", 6}, {"E", "W", 20}, {"A", "E", 20}} {
		p := path{routers: []string{mesh.sender, "Hub"}, star: true, configure: func(o *bubble.Options) {
			o.Addresses = []config.Address{{Prefix: "q", WorkQueue: true, Retry: briefRetry}}
		}}
		for i := range mesh.n {
			p.routers = append(p.routers, fmt.Sprint(mesh.workers, i))
		}
		for _, hop := range []time.Duration{0, 20 * time.Millisecond, 300 * time.Millisecond} {
			for _, name := range slices.Sorted(maps.Keys(scenarios)) {
				t.Run(fmt.Sprint(name, "/", mesh.sender, "-", mesh.n, mesh.workers, "/", hop), func(t *testing.T) {
					if mesh.n > 6 {
						slow.Test(t)
					}
					f := fixture{addressKind: addressKind{target: "q", source: "q"}}
					f.execute(t, cell{path: p, size: small, rtt: hop * time.Duration(p.hops())}, scenarios[name])
				})
			}
		}
	}
}

// workerAtEachRouter returns how long it may take to offer a job to all: for each, two trips over two hops.
func (f *fixture) workerAtEachRouter(outcome messaging.DeliveryState, fails func(*bubble.Router, *message) bool) (round time.Duration) {
	for _, at := range f.routers[2:] {
		w := f.worker(site{router: at}, f.source, 5, 0)
		w.decide = func() messaging.DeliveryState {
			if fails(at, w.pending[0].message) {
				return outcome
			}
			return messaging.Accepted
		}
	}
	f.sleep(2 * propagation)
	return 4*f.rtt + 2*sweepInterval
}

func poisonJobsVisitEveryRouter(n int, traffic bool) func(*fixture) {
	return func(f *fixture) {
		round := f.workerAtEachRouter(deliveryFailed, func(_ *bubble.Router, m *message) bool { return isPoison(m) })
		s := f.newSender()
		jobs := f.send(s, n, 100, poisonous)
		for end := time.Now().Add(5 * round); time.Now().Before(end) && slices.ContainsFunc(jobs.in(f.messages), lacksOutcome); f.sleep(5 * tick) {
			if traffic {
				sendTo(s, 1, 100, f.source)
			}
		}
		for _, job := range jobs.in(f.messages) {
			if job.outcome != messaging.StateRejected || len(job.receivers) != 5*len(f.workers) {
				f.Fatalf("%v is %v after %d attempts, want it rejected after five at each worker", job, job.outcome, len(job.receivers))
			}
		}
	}
}

func lacksOutcome(m *message) bool { return !m.hasOutcome }

func jobFindsTheHealthyRouter(outcome messaging.DeliveryState) func(*fixture) {
	return func(f *fixture) {
		var healthy *bubble.Router
		round := f.workerAtEachRouter(outcome, func(at *bubble.Router, _ *message) bool { return at != healthy })
		s := f.newSender()
		for _, healthy = range f.routers[len(f.routers)-6:] {
			sendTo(s, 1, 100, f.source)
			f.await(round, "the job for "+healthy.ID, func() bool { return len(s.backlog) == 0 && !slices.ContainsFunc(f.messages, lacksOutcome) })
			if job := f.messages[len(f.messages)-1]; job.outcome != messaging.StateAccepted || len(job.receivers) > len(f.workers) {
				f.Fatalf("%v is %v after %d attempts", job, job.outcome, len(job.receivers))
			}
		}
	}
}

// jobFindsItsRouterBehindAnother has a job that only one worker can do follow one that waits for a busy worker.
func jobFindsItsRouterBehindAnother(f *fixture) {
	var healthy *bubble.Router
	busy := f.worker(site{router: f.routers[1]}, f.source, 0, 0)
	round := f.workerAtEachRouter(deliveryFailed, func(at *bubble.Router, m *message) bool { return isPoison(m) || at != healthy })
	s := f.newSender()
	f.send(s, 1, 100, poisonous)
	f.sleep(30 * time.Second) // by when it waits longest
	for _, healthy = range f.routers[len(f.routers)-6:] {
		sendTo(s, 1, 100, f.source)
		f.await(round, "the job for "+healthy.ID, func() bool { return len(s.backlog) == 0 && !slices.ContainsFunc(f.messages[1:], lacksOutcome) })
	}
	busy.grant(1, false)
	f.sleep(round)
}
