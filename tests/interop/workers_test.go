package interop

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// A share is a shared subscription, and what its workers have processed.
type share struct {
	source    string
	processed sync.Map // by the body of the message
}

// A startWorker connects a worker that calls process with the body of each message before it accepts it. Stop
// has it close in order, with messages in its prefetch buffer.
type startWorker func(t *testing.T, url, source string, process func(body string)) (stop func())

// foreignWorker runs the scenario worker of a client, which is one worker after another. A line of input with
// a source starts one, and the next line stops it. It prints each body, and then "closed".
func foreignWorker(t *testing.T, command []string, url string) startWorker {
	cmd := exec.Command(command[0], command[1], "worker", url)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // which reports the signal
	})
	lines := bufio.NewScanner(out)
	return func(t *testing.T, _, source string, process func(string)) func() {
		_, _ = fmt.Fprintln(in, source) // a worker that has ended is noticed by its output
		closed := make(chan bool, 1)
		go func() {
			for lines.Scan() && lines.Text() != "closed" {
				process(lines.Text())
			}
			closed <- lines.Text() == "closed"
		}()
		return func() {
			_, _ = fmt.Fprintln(in, "stop") // a worker that has ended is noticed by its output
			if !<-closed {
				t.Fatalf("%s has ended", command[1])
			}
		}
	}
}

func goWorker(t *testing.T, url, source string, process func(string)) func() {
	c := dialGo(t, url, nil)
	r := c.receiver(source, &goamqp.ReceiverOptions{Credit: 50})
	running, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for running.Err() == nil {
			m, err := r.Receive(running, nil)
			if err != nil {
				return
			}
			time.Sleep(2 * time.Millisecond)
			process(fmt.Sprint(m.Value))
			_ = r.AcceptMessage(t.Context(), m) // else it comes again
		}
	})
	return func() {
		cancel()
		wg.Wait()
		must(t, r.Close(ctx(t)))
		_ = c.conn.Close() // the link is closed already
	}
}

// start returns when the worker has processed a message.
func (s *share) start(t *testing.T, start startWorker, url string) (stop func()) {
	var working atomic.Bool
	stop = start(t, url, s.source, func(body string) {
		s.processed.Store(body, true)
		working.Store(true)
	})
	if !harness.Eventually(harness.Patience, working.Load) {
		t.Fatalf("a worker of %s at %s gets no message", s.source, url)
	}
	return stop
}

// A publisher sends numbered messages as fast as its credit allows.
type publisher struct {
	last    atomic.Int64
	refused sync.Map // outcomes other than accepted, by number
	wg      sync.WaitGroup
}

func (p *publisher) publish(running context.Context, t *testing.T, url string) {
	s := dialGo(t, url, nil).sender("orders/new", nil)
	for range 60 { // unsettled messages
		p.wg.Go(func() {
			for ; running.Err() == nil; time.Sleep(time.Millisecond) {
				n := p.last.Add(1)
				var outcome goamqp.DeliveryState
				receipt, err := s.SendWithReceipt(t.Context(), &goamqp.Message{Value: strconv.FormatInt(n, 10)}, nil)
				if err == nil {
					outcome, err = receipt.Wait(ctx(t))
				}
				if _, ok := outcome.(*goamqp.StateAccepted); !ok {
					p.refused.Store(n, fmt.Sprintf("%T, %v", outcome, err))
					return
				}
			}
		})
	}
}

// The workers of two shared subscriptions are restarted in turn under traffic. Each subscription would hide
// the losses of the other from the senders.
func TestSharedWorkersRestart(t *testing.T) {
	const rounds = 10
	python, node := proton(t), rhea(t)
	plan := harness.Line(3).WithEdge("E1", "A").WithEdge("E2", "C")
	plan.Entities = harness.Distribution("orders", "topic")
	m := harness.StartMesh(t, plan)
	url := func(name string) string { return "amqp://" + m.Addr(name) }
	billing, audit := &share{source: "$share/billing/orders/new"}, &share{source: "$share/audit/orders/#"}
	type worker struct {
		*share
		client startWorker
		router string
		stop   func()
	}
	workers := []*worker{
		{billing, foreignWorker(t, python, url("E2")), "E2", nil}, {audit, goWorker, "E1", nil},
		{billing, foreignWorker(t, node, url("A")), "A", nil}, {audit, foreignWorker(t, python, url("C")), "C", nil},
		{billing, goWorker, "C", nil}, {audit, foreignWorker(t, node, url("E2")), "E2", nil},
		{billing, foreignWorker(t, python, url("E1")), "E1", nil}, {audit, goWorker, "B", nil},
	}
	var p publisher
	running, stopSending := context.WithCancel(t.Context())
	defer stopSending()
	for _, name := range []string{"E1", "B", "E2"} {
		p.publish(running, t, url(name))
	}
	for _, w := range workers {
		w.stop = w.start(t, w.client, url(w.router))
	}
	awaitSubscriptions(t, m, 2)
	first := p.last.Load() + 1 // earlier ones may have come before a subscription
	for range rounds {
		for _, w := range workers {
			w.stop()
			w.stop = w.start(t, w.client, url(w.router))
			time.Sleep(100 * time.Millisecond) // of traffic
		}
	}
	stopSending()
	p.wg.Wait()
	for _, w := range workers {
		w.stop()
	}

	for n, outcome := range p.refused.Range {
		t.Fatalf("message %d: %v", n, outcome)
	}
	for _, s := range []*share{billing, audit} {
		var missing []int64
		for n := first; n <= p.last.Load(); n++ {
			if _, done := s.processed.Load(strconv.FormatInt(n, 10)); !done {
				missing = append(missing, n)
			}
		}
		if len(missing) > 0 {
			t.Errorf("%s lacks %d accepted messages, from %d on", s.source, len(missing), missing[0])
		}
	}
	var again, lost float64
	for _, name := range m.Names() {
		again += m.Router(name).Metric("sluice_deliveries_redelivered_total")
		lost += m.Router(name).Metric("sluice_subscription_lost_total")
	}
	t.Logf("%d messages, %.0f redeliveries", p.last.Load()-first+1, again)
	if again == 0 || lost > 0 {
		t.Errorf("%.0f messages were redelivered and %.0f lost, want some and none", again, lost)
	}
}

// awaitSubscriptions waits until the interior routers know of n shared subscriptions.
func awaitSubscriptions(t *testing.T, m *harness.Mesh, n int) {
	for _, name := range []string{"A", "B", "C"} {
		known := func() bool {
			found := 0
			for series := range m.Router(name).Metrics() {
				if strings.HasPrefix(series, "sluice_subscription_receivers{") {
					found++
				}
			}
			return found == n
		}
		if !harness.Eventually(harness.Patience, known) {
			t.Fatalf("router %s does not know the subscriptions", name)
		}
	}
}
