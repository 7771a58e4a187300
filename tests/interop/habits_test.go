package interop

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"sluice/amqp/frames"
	"sluice/tests/harness"
	"sluice/tests/raw"
)

const (
	batch        = 20  // messages in a burst, and polls; the scripts use the same number
	linkCapacity = 250 // the default
	steadyCount  = 400 // messages of the steady sender
)

// A habit is a common way to use a client library. The client under test uses the
// address "q"; check sets up the routers and plays the other side.
type habit struct {
	name   string // of the scenario in the scripts
	goAMQP func(t *testing.T, addr string)
	check  func(t *testing.T, client func(addr string))
}

var habits = []habit{
	{"send_and_close", goSendAndClose, allArrive(batch)},
	{"burst_after_large", goBurstAfterLarge, allArrive(1 + batch)},
	{"steady_presettled", goSteadyPresettled, lastReceiverLeaves},
	{"poll", goPoll, backlogBehindEdge},
	{"early_rejection", goEarlyRejection, receiverWithSizeLimit},
	{"receive_unsettled", goReceiveUnsettled, presettledBacklog},
}

func TestHabits(t *testing.T) {
	each := func(t *testing.T, client func(*testing.T, habit, string)) {
		for _, h := range habits {
			t.Run(h.name, func(t *testing.T) {
				t.Parallel()
				h.check(t, func(addr string) { client(t, h, addr) })
			})
		}
	}
	t.Run("go-amqp", func(t *testing.T) {
		each(t, func(t *testing.T, h habit, addr string) { h.goAMQP(t, addr) })
	})
	for name, find := range map[string]func(testing.TB) []string{"proton": proton, "rhea": rhea} {
		t.Run(name, func(t *testing.T) {
			command := find(t)
			each(t, func(t *testing.T, h habit, addr string) {
				play(t, command, h.name, "amqp://"+addr, fmt.Sprint("count=", steadyCount))
			})
		})
	}
}

func rawReceiver(t *testing.T, addr string, o raw.ReceiverOptions) *raw.Receiver {
	t.Helper()
	in, err := dialRaw(t, addr, raw.Options{}).MustSession().Receiver("q", o)
	must(t, err)
	return in
}

// feed sends n messages in the background, as soon as there is credit.
func feed(t *testing.T, addr string, n int, settled bool) <-chan error {
	t.Helper()
	out, err := dialRaw(t, addr, raw.Options{}).MustSession().Sender("q", raw.SenderOptions{})
	must(t, err)
	done := make(chan error, 1)
	go func() {
		for i := 0; i < n && err == nil; i++ {
			err = out.Send(raw.Data([]byte("job")), settled)
		}
		done <- err
	}()
	return done
}

func allArrive(n int) func(*testing.T, func(string)) {
	return func(t *testing.T, client func(string)) {
		b := harness.Start(t, harness.Loopback)
		in := rawReceiver(t, b.Addr(), raw.ReceiverOptions{Credit: 100})
		client(b.Addr())
		must(t, in.WaitMessages(n))
	}
}

// A sender 20 ms away loses at most its credit when the last receiver leaves. Each
// loss is counted, and the same link serves the next receiver.
func lastReceiverLeaves(t *testing.T, client func(string)) {
	const before = 100
	b := harness.Start(t, harness.Loopback)
	far := harness.StartProxy(t, b.Addr())
	far.Delay(20*time.Millisecond, 20*time.Millisecond)
	first := rawReceiver(t, b.Addr(), raw.ReceiverOptions{})
	first.AddCredit(before)
	s := dialRaw(t, b.Addr(), raw.Options{}).MustSession()
	var next *raw.Receiver
	replace := func() (err error) {
		if err := first.WaitMessages(before); err != nil {
			return err
		}
		if err := first.Detach(); err != nil {
			return err
		}
		time.Sleep(time.Second) // enough for an unchecked sender to send all the rest
		next, err = s.Receiver("q", raw.ReceiverOptions{Credit: steadyCount})
		return err
	}
	replaced := make(chan error, 1)
	go func() { replaced <- replace() }()
	client(far.Addr())
	must(t, <-replaced)
	var lost int
	if !harness.Eventually(harness.Patience, func() bool {
		lost = int(b.Metric(`sluice_deliveries_dropped_total{cause="no-destination"}`))
		return before+lost+next.Messages() == steadyCount
	}) {
		t.Errorf("%d sent, %d received, %d counted as dropped", steadyCount, before+next.Messages(), lost)
	}
	t.Logf("FIGURE %d pre-settled messages lost when the last receiver left", lost)
	if lost > linkCapacity {
		t.Errorf("%d messages lost with a credit of at most %d", lost, linkCapacity)
	}
}

func backlogBehindEdge(t *testing.T, client func(string)) {
	m := harness.StartMesh(t, harness.Line(1).WithEdge("E", "A"))
	// An idle receiver lets the whole backlog build up before the first poll.
	rawReceiver(t, m.Addr("E"), raw.ReceiverOptions{})
	must(t, <-feed(t, m.Addr("A"), linkCapacity, false))
	m.Router("A").WaitMetric("sluice_deliveries_waiting", "a backlog", func(v float64) bool { return v > 2*batch })
	client(m.Addr("E"))
}

// The router rejects a message as soon as it exceeds the receiver's limit, long
// before its last frame.
func receiverWithSizeLimit(t *testing.T, client func(string)) {
	b := harness.Start(t, harness.Loopback)
	rawReceiver(t, b.Addr(), raw.ReceiverOptions{Credit: 10, Attach: func(a *frames.Attach) { a.MaxMessageSize = 256 << 10 }})
	client(b.Addr())
}

// With snd-settle-mode unsettled, no transfer is settled. That is checked on the
// wire: libraries hide the flag, or merge it with the disposition that follows.
func presettledBacklog(t *testing.T, client func(string)) {
	b := harness.Start(t, harness.Loopback)
	sent := feed(t, b.Addr(), batch, true)
	var unsettled atomic.Int32
	tap := &raw.Tap{Frame: func(_ uint16, code frames.Performative, body []byte) {
		if code != frames.PerformativeTransfer {
			return
		}
		var f frames.Transfer
		if _, err := f.Decode(body); err == nil && !f.Settled {
			unsettled.Add(1)
		}
	}}
	wire := harness.StartProxy(t, b.Addr())
	wire.Tap(func(_, direction int, p []byte) {
		if direction == harness.Back {
			tap.Feed(p)
		}
	})
	client(wire.Addr())
	must(t, <-sent)
	if !harness.Eventually(harness.Patience, func() bool { return unsettled.Load() == batch }) {
		t.Errorf("%d of %d transfers were unsettled", unsettled.Load(), batch)
	}
}
