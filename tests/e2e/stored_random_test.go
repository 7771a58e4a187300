package e2e

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

var storedSeeds = flag.Int("stored.seeds", 8, "the number of seeds of TestStored_Random")

// A storedRun has a site whose senders never resend, and a worker at the office, while the site's power, disk and line fail.
type storedRun struct {
	*depot
	rng        *rand.Rand
	office     *bubble.Router
	line       *bubble.Cable // nil while it is cut
	to, source string
	ordered    bool

	failing  atomic.Bool // the disk
	next     int
	batches  []storedBatch
	accepted map[int]bool

	mu   sync.Mutex // guards the fields below
	done []int      // the jobs that the worker has accepted, in order
	dead map[int]bool
}

type storedBatch struct {
	first int
	out   *rawclient.Sender
}

const storedGroups = 3

// isPoison reports whether the worker rejects a job.
func isPoison(n int) bool { return n%37 == 5 }

// work runs a worker at the office until the test ends.
func (x *storedRun) work(address string, handle func(n int) messaging.DeliveryState) {
	type delivery struct {
		id amqp.DeliveryNumber
		n  int
	}
	got, ended := make(chan delivery, 1<<16), make(chan struct{})
	var tail []byte
	worker := x.session(x.office).MustReceiver(address, rawclient.ReceiverOptions{Credit: 50, Manual: true, Frame: func(f *rawclient.Frame) {
		tail = append(tail[max(len(tail)-8, 0):], f.Payload[max(len(f.Payload)-8, 0):]...)
		if f.Last && !f.Aborted {
			got <- delivery{f.ID, int(rawclient.Number(tail))}
		}
	}})
	x.t.Cleanup(func() { close(ended) })
	go func() {
		for {
			select {
			case d := <-got:
				x.mu.Lock()
				outcome := handle(d.n)
				x.mu.Unlock()
				worker.Settle(d.id, outcome)
			case <-ended:
				return
			}
		}
	}()
}

// noteAccepted records what the senders have heard so far. Each hears its outcomes in order.
func (x *storedRun) noteAccepted() {
	for _, b := range x.batches {
		got := b.out.Result()
		for _, n := range numbers(b.first, got.Accepted) {
			x.accepted[n] = true
		}
		if got.Rejected > 0 {
			x.t.Errorf("a sender has heard %+v", got)
		}
	}
}

func (x *storedRun) step() {
	switch n := x.rng.IntN(12); {
	case n < 5:
		j := jobs{to: x.to, first: x.next, count: 1 + x.rng.IntN(150), size: 20 + x.rng.IntN(2000), anonymous: x.rng.IntN(2) == 0}
		if n == 0 {
			j.count, j.size = 2, 300_000
		}
		j.edit = func(n int, m *messaging.Message) { m.Properties.GroupID = fmt.Sprint("g", n%storedGroups) }
		x.batches, x.next = append(x.batches, storedBatch{j.first, x.send(j)}), x.next+j.count
	case n < 7:
		x.noteAccepted()
		x.batches = nil
		x.PowerCut(x.rng)
		x.Router = x.Restart()
	case n < 8:
		x.Stop()
		x.Ended()
		x.noteAccepted()
		x.batches = nil
		x.Router = x.Restart()
	case n < 10 && x.line != nil:
		x.line.Cut()
		x.line = nil
	case n < 10:
		x.line = x.Join(x.office)
	default:
		x.failing.Store(x.rng.IntN(3) == 0)
	}
	time.Sleep(time.Duration(x.rng.IntN(1500)) * time.Millisecond)
}

func (x *storedRun) verify() {
	x.mu.Lock()
	defer x.mu.Unlock()
	seen, last := make(map[int]bool), make(map[int]int)
	for _, n := range x.done {
		if group := n % storedGroups; x.ordered && !seen[n] && x.accepted[n] {
			if n < last[group] {
				x.t.Errorf("job %d is done after job %d", n, last[group])
			}
			last[group] = n
		}
		seen[n] = true
	}
	for n := range x.accepted {
		if isPoison(n) != x.dead[n] || isPoison(n) == seen[n] {
			x.t.Fatalf("the accepted job %d is done: %v, and a dead letter: %v", n, seen[n], x.dead[n])
		}
	}
}

// Every accepted job is done or becomes a dead letter, and the jobs of a group are first done in order.
func TestStored_Random(t *testing.T) {
	for seed := range uint64(*storedSeeds) {
		t.Run(fmt.Sprint(seed), bubbles(func(t *testing.T) {
			x := &storedRun{rng: rand.New(rand.NewPCG(seed, 0)), to: "q", source: "q", accepted: make(map[int]bool), dead: make(map[int]bool)}
			q := storedQueue
			if seed%2 == 1 {
				q, x.to, x.source = auditSections[1], "t/a", auditSections[1].Pattern
			}
			q.DeadLetterAddress, q.MessageGroups, q.SingleActive = "failed", seed/2%3 == 1, seed/2%3 == 2
			x.ordered = q.MessageGroups || q.SingleActive
			x.depot, x.office, x.line = newEdgeDepot(t, q, auditSections[0], config.Address{Prefix: "failed", WorkQueue: true, AcceptWhen: "stored"})
			x.SetRTT(time.Duration(x.rng.IntN(3)) * 10 * time.Millisecond)
			x.disk.Before(func(op string) error {
				if op == "flush" && x.failing.Load() {
					return errors.New("input/output error")
				}
				return nil
			})
			x.work(x.source, func(n int) messaging.DeliveryState {
				if isPoison(n) {
					return messaging.Rejected(nil)
				}
				x.done = append(x.done, n)
				return messaging.Accepted
			})
			x.work("failed", func(n int) messaging.DeliveryState {
				x.dead[n] = true
				return messaging.Accepted
			})
			for range 25 {
				x.step()
			}
			x.failing.Store(false)
			if x.line == nil {
				x.Join(x.office)
			}
			wait(90)
			x.noteAccepted()
			x.verify()
			x.wantEmpty()
		}))
	}
}
