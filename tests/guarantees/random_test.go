package guarantees

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

var seeds = flag.Int("seeds", 2, "number of random sequences for each cell")

func TestRandom(t *testing.T) {
	slow.Test(t)
	slow.Matrix(t, 5)
	for seed := range *seeds {
		for i, c := range cells(small, streamed) {
			t.Run(fmt.Sprintf("Seed%d/%s", seed, c.name()), func(t *testing.T) {
				execute(t, c, func(r *run) { randomOnPath(r, rand.New(rand.NewPCG(uint64(seed), uint64(i)))) })
			})
		}
		for i, d := range []config.Distribution{config.Balanced, config.Closest} {
			t.Run(fmt.Sprintf("Seed%d/sites/%v", seed, d), func(t *testing.T) {
				executeAtSites(t, 4, 8, d, func(r *run, hubs, sites []site) {
					randomAtSites(r, rand.New(rand.NewPCG(uint64(seed), uint64(i))), append(sites, hubs...))
				})
			})
		}
	}
}

// randomOnPath has clients at both ends of a path, and may shut one end down.
func randomOnPath(r *run, rng *rand.Rand) {
	ends := []site{r.near, r.far}
	home := rng.IntN(2)
	address := jobs
	if r.path.broker == nil && rng.IntN(4) == 0 {
		address = orders
		r.logf("%s stays as the fallback", r.worker(ends[home], address, 1, r.jobTime(), asFallback).conn.name)
	} else {
		r.logf("%s stays", r.worker(ends[home], address, 1, r.jobTime()).conn.name)
	}
	randomEvents(r, rng, 25, address, ends, []string{address, address})
	if len(r.routers) > 1 && r.path.broker == nil && rng.IntN(3) == 0 {
		// No worker may hold up the shutdown until its timeout.
		for _, w := range r.workers {
			w.jobTime /= 10
		}
		r.logf("router %s shuts down", ends[1-home].router.ID)
		r.shutDown(ends[1-home])
	}
}

// randomAtSites has clients at many routers, some of them anonymous. Debug builds also check the sums and
// thresholds of the routers at each event.
func randomAtSites(r *run, rng *rand.Rand, sites []site) {
	r.worker(pick(rng, sites), jobs, pick(rng, []int{1, 3, 50}), pick(rng, []time.Duration{0, time.Millisecond, r.jobTime()}))
	r.sleep(propagation)
	var targets []string
	for range sites {
		targets = append(targets, pick(rng, []string{"", jobs, jobs, jobs}))
	}
	randomEvents(r, rng, 130, jobs, sites, targets)
	r.await(timeout, "all outcomes", func() bool {
		return !slices.ContainsFunc(r.senders, func(s *sender) bool { return s.waiting() || len(s.backlog) > 0 })
	})
}

// randomEvents has clients of an address come and go cleanly, beside a lasting sender at each end, whose links have the
// targets. The caller's receiver stays throughout, so the ledger must show every message as delivered.
func randomEvents(r *run, rng *rand.Rand, events int, address string, ends []site, targets []string) {
	var senders []*sender
	for i, at := range ends {
		senders = append(senders, r.readySender(at, targets[i]))
	}
	var visitors []*worker
	for range events {
		end, burst := rng.IntN(len(ends)), 1+rng.IntN(bySize(r, 50, 3))
		switch event := rng.IntN(12); {
		case event < 3:
			priority := pick(rng, []uint8{4, 4, 9})
			m := withPriority(priority)
			if targets[end] == "" {
				m.Properties = raw.To(address).Properties
			}
			senders[end].sendWith(burst, m)
			r.logf("%s sends %d with priority %d", senders[end].conn.name, burst, priority)
		case event == 3:
			s := r.sender(ends[end], address)
			s.autoClose = true
			s.send(burst)
			r.logf("%s sends %d and closes", s.conn.name, burst)
		case event < 6 || len(visitors) == 0:
			w := r.worker(ends[end], address, pick(rng, []int{1, 5, 50}), pick(rng, []time.Duration{0, r.jobTime() / 4, r.jobTime()}))
			visitors = append(visitors, w)
			r.logf("%s joins with prefetch %d and %v a job", w.conn.name, w.prefetch, w.jobTime)
		case event < 8:
			r.logf("%s leaves", visitors[0].conn.name)
			visitors[0].become(leaving)
			visitors = visitors[1:]
		case event < 10:
			w := pick(rng, visitors)
			r.logf("%s pauses", w.conn.name)
			w.become(stopped)
			r.after(time.Duration(rng.IntN(2000))*time.Millisecond, func() { w.become(working) })
		case event == 10:
			w := r.worker(ends[end], address, 0, 0)
			r.logf("%s polls for %d and leaves", w.conn.name, burst)
			r.await(timeout, w.conn.name+" to attach", w.open)
			w.poll(burst)
			w.leave()
		default:
			r.sleep(time.Second)
		}
		r.sleep(pick(rng, []time.Duration{0, 1, 30, 200}) * time.Millisecond)
	}
}

func pick[T any](rng *rand.Rand, values []T) T { return values[rng.IntN(len(values))] }
