package guarantees

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

var seeds = flag.Int("seeds", 2, "number of random sequences for each cell")

func TestRandom(t *testing.T) {
	for seed := range *seeds {
		for i, c := range cells(small, streamed) {
			t.Run(fmt.Sprintf("Seed%d/%s", seed, c.name()), func(t *testing.T) {
				execute(t, c, func(r *run) { randomEvents(r, rand.New(rand.NewPCG(uint64(seed), uint64(i)))) })
			})
		}
	}
}

// randomEvents has clients come and go cleanly at both ends. One receiver stays
// throughout, so the ledger must show every message as delivered.
func randomEvents(r *run, rng *rand.Rand) {
	ends := []site{r.near, r.far}
	home := rng.IntN(2)
	address := jobs
	if r.path.broker == nil && rng.IntN(4) == 0 {
		address = orders
		r.logf("%s stays as the fallback", r.worker(ends[home], address, 1, r.jobTime(), asFallback).conn.name)
	} else {
		r.logf("%s stays", r.worker(ends[home], address, 1, r.jobTime()).conn.name)
	}
	senders := []*sender{r.readySender(r.near, address), r.readySender(r.far, address)}
	var visitors []*worker
	for range 25 {
		end, burst := rng.IntN(2), 1+rng.IntN(bySize(r, 50, 3))
		switch event := rng.IntN(12); {
		case event < 3:
			priority := pick(rng, []uint8{4, 4, 9})
			senders[end].sendWith(burst, withPriority(priority))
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
	if len(r.routers) > 1 && r.path.broker == nil && rng.IntN(3) == 0 {
		// No worker may hold up the shutdown until its timeout.
		for _, w := range r.workers {
			w.jobTime /= 10
		}
		r.logf("router %s shuts down", ends[1-home].router.ID)
		r.shutDown(ends[1-home])
	}
}

func pick[T any](rng *rand.Rand, values []T) T { return values[rng.IntN(len(values))] }
