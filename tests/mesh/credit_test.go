package mesh

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// Routers with receivers give credit to those with messages (package credit). What
// follows from that is tested here with workers that the test leads by hand, one
// message after the other: so nothing depends on how fast the machine is.

// A worker asks for one message at a time.
type worker struct{ *inbox }

func newWorker(t *testing.T, addr, address string) worker {
	t.Helper()
	w := worker{newInbox(t, session(t, addr), address, raw.ReceiverOptions{})}
	w.AddCredit(1)
	return w
}

// do takes the next message, accepts it and asks for another. It returns its number.
func (w worker) do(t *testing.T) uint64 {
	t.Helper()
	a := w.next(t)
	w.done(a.id)
	return raw.Number(a.message)
}

func (w worker) done(id amqp.DeliveryNumber) {
	w.Settle(id, messaging.Accepted)
	w.AddCredit(1)
}

// give sends n messages, numbered from 0, on a goroutine of its own.
func give(t *testing.T, addr, address string, n int, settled bool, o raw.SenderOptions) *raw.Sender {
	t.Helper()
	out := sender(t, session(t, addr), address, o)
	must(t, out.WaitCredit(1))
	go func() {
		for i := range n {
			if out.Send(raw.Numbered(nil, small, uint64(i)), settled) != nil {
				return
			}
		}
	}()
	return out
}

// Two workers at two routers share work as two at one router do: as long as there is
// some, neither waits for it.
func TestCredit_WorkersShareWork(t *testing.T) {
	t.Parallel()
	m := start(t, harness.Line(3))
	near, far := newWorker(t, m.Addr("A"), "jobs"), newWorker(t, m.Addr("C"), "jobs")
	known(t, m, "A", "C")
	const jobs, shared = 500, 200
	out := give(t, m.Addr("A"), "jobs", jobs, false, raw.SenderOptions{})
	for range shared {
		near.do(t)
		far.do(t)
	}
	rest := jobs - 2*shared
	for ; rest > 0; rest-- {
		select {
		case a := <-near.came:
			near.done(a.id)
		case a := <-far.came:
			far.done(a.id)
		case <-time.After(harness.Patience):
			t.Fatalf("%d jobs do not come", rest)
		}
	}
	must(t, out.WaitSettled(jobs))
}

// A worker that stops keeps the message that it has, and no other.
func TestCredit_AStoppedWorkerKeepsOneMessage(t *testing.T) {
	t.Parallel()
	m := start(t, harness.Line(3))
	near, far := newWorker(t, m.Addr("A"), "jobs"), newWorker(t, m.Addr("C"), "jobs")
	known(t, m, "A", "C")
	const jobs = 500
	out := give(t, m.Addr("A"), "jobs", jobs, false, raw.SenderOptions{})
	for range 50 {
		near.do(t)
		far.do(t)
	}
	far.next(t) // and no outcome
	for range jobs - 101 {
		near.do(t)
	}
	must(t, out.WaitSettled(jobs-1))
}

// What was sent settled is not lost when a worker at another router leaves, whether
// there are few messages or many.
func TestCredit_NoSettledMessageIsLostWithItsWorker(t *testing.T) {
	rig.Parallel(t)
	m := start(t, harness.Line(3))
	const credit = 100
	_, stays := accepting(t, session(t, m.Addr("A")), "q", credit)
	goes := &raw.Ledger{}
	var visits atomic.Int64
	var wg sync.WaitGroup
	c := dial(t, m.Addr("C"), raw.Options{})
	s := c.MustSession()
	wg.Go(func() {
		for ; ; visits.Add(1) {
			in, err := s.Receiver("q", raw.ReceiverOptions{Frame: goes.Frame})
			if err != nil {
				return
			}
			in.AddCredit(credit)
			if in.WaitMessages(1) != nil || in.Drain() != nil || in.Detach() != nil {
				return // the test ends
			}
		}
	})
	known(t, m, "A", "C")
	out := sender(t, session(t, m.Addr("A")), "q", raw.SenderOptions{Settled: true})
	messages := 0
	for end := time.Now().Add(harness.Patience); messages < 30_000 || visits.Load() < 3 && time.Now().Before(end); messages++ {
		must(t, out.Send(raw.Numbered(nil, small, uint64(messages)), true))
	}
	var missing int
	ok := harness.Eventually(harness.Patience, func() bool {
		n, again := stays.Len()
		k, more := goes.Len()
		if again+more > 0 {
			t.Fatalf("%d messages came twice", again+more)
		}
		missing = messages - n - k
		return missing == 0
	})
	c.Abort()
	wg.Wait()
	if n, _ := goes.Len(); !ok || n == 0 || visits.Load() < 3 {
		t.Errorf("%d of %d messages are lost; %d went to a worker that was there %d times", missing, messages, n, visits.Load())
	}
}

// Busy senders at several routers have equal shares of a worker, however many there
// are at its own router.
func TestCredit_RoutersShareAWorker(t *testing.T) {
	rig.Parallel(t)
	m := start(t, harness.Line(3))
	for _, local := range []int{1, 10} {
		t.Run(fmt.Sprintf("senders at the worker=%d", local), func(t *testing.T) {
			address := fmt.Sprint("busy.", local)
			w := newWorker(t, m.Addr("C"), address)
			known(t, m, "A", "B", "C")
			for i, name := range m.Names() {
				for range map[string]int{"A": 1, "B": 1, "C": local}[name] {
					out := sender(t, session(t, m.Addr(name)), address, raw.SenderOptions{})
					must(t, out.WaitCredit(1))
					go func() {
						for out.Send(raw.Numbered(nil, small, uint64(i)), false) == nil {
						}
					}()
				}
			}
			for range 100 { // until all have begun
				w.do(t)
			}
			const jobs = 900
			var shares [3]int
			for range jobs {
				shares[w.do(t)]++
			}
			if slices.Min(shares[:]) < jobs/3*8/10 || slices.Max(shares[:]) > jobs/3*12/10 {
				t.Errorf("%v messages of the routers were taken, want a third of each", shares)
			}
		})
	}
}

// An urgent message of another router waits for the message that the worker has, and
// hardly for others, however many wait beside the worker.
func TestCredit_UrgentMessagesGoFirst(t *testing.T) {
	t.Parallel()
	m := start(t, harness.Line(3))
	w := newWorker(t, m.Addr("C"), "q")
	known(t, m, "A", "C")
	give(t, m.Addr("C"), "q", 1e9, false, raw.SenderOptions{})
	urgent := sender(t, session(t, m.Addr("A")), "q", raw.SenderOptions{})
	must(t, urgent.WaitCredit(1))
	const mark = 1 << 40
	high := &messaging.Message{Header: &messaging.Header{Priority: 9, HasPriority: true}}
	var waited []float64
	for range 15 {
		must(t, urgent.Send(raw.Numbered(high, small, mark), false))
		n := 0.0
		for {
			// The work on a message outlasts the way, however slow the machine makes that.
			time.Sleep(20 * time.Millisecond)
			reachable(t, m, "A", "C")
			if w.do(t) == mark {
				break
			}
			n++
		}
		waited = append(waited, n)
	}
	if median(waited) > 1 {
		t.Errorf("urgent messages waited for %v others", waited)
	}
}

// When routers have been frozen or killed under load, no credit is missing afterwards,
// and nothing is held: workers everywhere still share all work.
func TestCredit_SurvivesRouters(t *testing.T) {
	rig.Parallel(t)
	m := start(t, harness.Line(3))
	for _, c := range []struct {
		router string
		killed bool
	}{{"A", false}, {"B", false}, {"C", false}, {"B", true}, {"C", true}} {
		t.Run(fmt.Sprintf("%s/killed=%t", c.router, c.killed), func(t *testing.T) {
			far, _ := accepting(t, session(t, m.Addr("C")), "q", 10)
			near, _ := accepting(t, session(t, m.Addr("A")), "q", 10)
			known(t, m, "A", "B", "C")
			load := dial(t, m.Addr("A"), raw.Options{})
			out := sender(t, load.MustSession(), "q", raw.SenderOptions{})
			go func() {
				for out.Send(raw.Numbered(nil, small, 0), false) == nil {
				}
			}()
			must(t, far.WaitMessages(1000))
			if c.killed {
				m.Router(c.router).Kill()
				m.Start(c.router)
			} else {
				m.Router(c.router).Pause()
				time.Sleep(300 * time.Millisecond) // more than the patience of the others
				m.Router(c.router).Resume()
			}
			settled(t, m)
			if c.router != "C" || !c.killed { // else its receiver has gone
				known(t, m, "A", "B", "C")
				must(t, far.WaitMessages(far.Messages()+1000))
			}
			must(t, near.WaitMessages(near.Messages()+1000))
			load.Close()
			if c.router != "C" || !c.killed {
				must(t, far.Detach())
			}
			must(t, near.Detach())

			one, other := newWorker(t, m.Addr("A"), "q"), newWorker(t, m.Addr("C"), "q")
			known(t, m, "A", "C")
			const jobs = 200
			give(t, m.Addr("A"), "q", jobs, false, raw.SenderOptions{})
			for range jobs / 4 {
				one.do(t)
				other.do(t)
			}
			must(t, one.Detach()) // with a message that it has not done: its sender gets that back
			for range jobs/2 - 1 {
				other.do(t)
			}
			must(t, other.Detach())
		})
	}
}

// A consumer that changes its router again and again gets messages in their order, but
// for a few. Where the backlog outlasts the consumer, the one message that a router sends ahead of
// credit can return after the move.
func TestCredit_OrderWhenTheConsumerMoves(t *testing.T) {
	rig.Parallel(t)
	const moves = 100
	for setting, mostLate := range map[string]int{"withoutReceiver: pause": 5, "withoutReceiver: wait": moves} {
		t.Run(setting, func(t *testing.T) { moveConsumer(t, setting, moves, mostLate) })
	}
}

func moveConsumer(t *testing.T, setting string, moves, mostLate int) {
	plan := harness.Line(3)
	plan.Entities = "address {\n prefix: q\n " + setting + "\n}\n"
	m := start(t, plan)
	sessions := map[string]*raw.Session{}
	for _, name := range m.Names() {
		sessions[name] = session(t, m.Addr(name))
	}
	var mu sync.Mutex
	var last uint64
	late, came := 0, map[uint64]bool{}
	take := func(f *raw.Frame) {
		mu.Lock()
		defer mu.Unlock()
		n := raw.Number(f.Payload)
		came[n] = true
		if n < last {
			late++
		}
		last = max(last, n)
	}
	var out *raw.Sender
	for i := range moves {
		in := receiver(t, sessions[m.Names()[i%3]], "q", raw.ReceiverOptions{Frame: take})
		in.AddCredit(100)
		if out == nil {
			out = give(t, m.Addr("A"), "q", 1e9, false, raw.SenderOptions{})
		}
		must(t, in.WaitMessages(50))
		must(t, in.Drain())
		must(t, in.Detach())
	}
	mu.Lock()
	defer mu.Unlock()
	report(t, "a consumer moved %d times: %d of %d messages came behind newer ones; outcomes %+v", moves, late, len(came), out.Result())
	if late > mostLate {
		t.Errorf("%d messages came behind newer ones", late)
	}
}
