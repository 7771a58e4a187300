package messagecmd

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
)

// start runs s against a router that has given its link credit.
func start(t *testing.T, s *sending) (router *amqptest.Peer, handle uint32, done chan error) {
	here, there := amqptest.NewPipe(1 << 16)
	done = make(chan error, 1)
	s.reporter = &reporter{quiet: true, stdout: &lineWriter{w: io.Discard}, stderr: io.Discard}
	s.outstanding = newOutstanding(1)
	go func() {
		conn, err := goamqp.NewConn(t.Context(), here, nil)
		if err == nil {
			defer conn.Close()
			err = s.run(t.Context(), conn, "q")
		}
		done <- err
	}()
	p := amqptest.NewPeer(t, there)
	p.Handshake(amqptest.Open("QDR.A"))
	p.Want("", "begin")
	begin := amqptest.Begin()
	begin.HasRemoteChannel = true
	p.Write(begin)
	a := new(frames.Attach)
	p.Want("", "attach role=sender").Decode(a)
	a.Role, a.SenderSettleMode = amqp.RoleReceiver, amqp.SenderSettleMixed
	p.Write(a, amqptest.Flow(a.Handle, 0, 250))
	return p, a.Handle, done
}

// Qpid Dispatch answers each attach with the settle mode mixed, whatever was asked for. So a
// message says itself whether it is settled.
func TestSendToDispatch(t *testing.T) {
	for settled, want := range map[bool]string{false: "transfer !settled", true: "transfer settled=true"} {
		synctest.Test(t, func(t *testing.T) {
			s := &sending{template: &template{bodies: []any{"x"}}, count: 1, presettled: settled}
			p, link, done := start(t, s)
			p.Until("the link is as the router wants it", want)
			if !settled {
				p.Write(amqptest.Accept(0))
			}
			p.Until("", "detach")
			p.Write(amqptest.Detach(link, true))
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

// Who waits is told what for: a receiver, its settlement, or the rest of a large
// message.
func TestWhatSendWaitsFor(t *testing.T) {
	s := &sending{template: &template{}, address: "q", count: 9, reporter: new(reporter), outstanding: newOutstanding(9)}
	say := func(want string) {
		t.Helper()
		if got := s.waiting(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	s.meter.Out.Add(600) // an open and an attach
	say(`no receiver takes messages from "q" now`)
	s.left[1], s.left[2] = time.Now(), time.Now().Add(-12*time.Second)
	say(`the receivers of "q" have not settled 2 messages for 12s`)
	before := s.moved()
	s.writing.Store(s.meter.Out.Load())
	s.meter.Out.Add(3 << 20)
	say("a message is being sent: 3.0 MiB so far")
	if got, want := s.progress(), "0 of 9 messages settled; the next one is only partly sent (3.0 MiB)"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if s.moved() == before {
		t.Error("a large message that is sent counts as no progress")
	}
}

// Each message has a latency of its own, and makes room when it has its outcome,
// whatever was sent before it.
func TestOutcomesInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutstanding(2)
		after := func(d time.Duration, state goamqp.DeliveryState) func() (goamqp.DeliveryState, error) {
			return func() (goamqp.DeliveryState, error) {
				time.Sleep(d)
				return state, nil
			}
		}
		began := time.Now()
		for n, wait := range []func() (goamqp.DeliveryState, error){
			after(time.Minute, &goamqp.StateReleased{}), // a slow receiver
			after(time.Second, &goamqp.StateAccepted{}),
			after(time.Second, &goamqp.StateRejected{}),
			after(time.Second, &goamqp.StateAccepted{}),
		} {
			if err := o.acquire(t.Context()); err != nil {
				t.Fatal(err)
			}
			o.add(n, wait, func() {})
		}
		if d := time.Since(began); d != 2*time.Second {
			t.Errorf("the last message left after %v", d)
		}
		if n, at := o.oldest(); n != 2 || !at.Equal(began) {
			t.Errorf("%d are outstanding, since %v", n, at)
		}
		o.waiting.Wait()
		if half, most := o.latency.percentile(0.5), o.latency.max; half.Round(time.Second) != time.Second || most != time.Minute {
			t.Errorf("latencies: half %v, at most %v", half, most)
		}
		if o.refused != 0 || !strings.HasPrefix(o.refusal, "released") {
			t.Errorf("message %d: %s", o.refused, o.refusal)
		}
	})
}

// A receiver sees a large message come.
func TestWhatReceiveWaitsFor(t *testing.T) {
	r := &receiving{reporter: new(reporter)}
	if got := r.waiting(); got != "waiting for messages" {
		t.Errorf("%q", got)
	}
	before := r.moved()
	r.meter.In.Add(3 << 20)
	if got := r.waiting(); got != "a message is arriving: 3.0 MiB so far" || r.moved() == before {
		t.Errorf("%q, %d after %d", got, r.moved(), before)
	}
	synctest.Test(t, func(t *testing.T) {
		var told bytes.Buffer
		r := &receiving{reporter: &reporter{stderr: &told}}
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()
		go func() {
			time.Sleep(5 * time.Second)
			r.meter.In.Add(1 << 20)
		}()
		r.arriving(ctx)
		want := "a message is arriving: 1.0 MiB so far\n"
		if told.String() != want+want {
			t.Errorf("%q", &told)
		}
	})
	r.latest.Store(r.meter.In.Load())
	if got := r.waiting(); got != "waiting for messages" {
		t.Errorf("%q", got)
	}
}

// Progress is a bar on a terminal, which is gone at the end. In a file there is only what a
// command waits for.
func TestProgress(t *testing.T) {
	for person, want := range map[bool]string{
		true: sameLine + "sent 50 of 200  [######------------------] 25%  50/s  4s left" +
			sameLine + "sent 100 of 200  [############------------] 50%  50/s  3s left" +
			sameLine + "sent 100 of 200  [############------------] 50%  0/s  4s left" +
			sameLine + "sent 100 of 200  [############------------] 50%  0/s  5s left" +
			sameLine + "sent 100 messages; a reason\n" +
			sameLine + "sent 100 of 200  [############------------] 50%  0/s  6s left" + sameLine,
		false: "sent 100 messages; a reason\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var told bytes.Buffer
			r := &reporter{verb: "sent", person: person, total: 200, stderr: &told, start: time.Now()}
			stop := r.follow(t.Context(), func() string { return "a reason" })
			for range 2 {
				time.Sleep(500 * time.Millisecond)
				r.count(50, 50)
				time.Sleep(500 * time.Millisecond)
			}
			time.Sleep(3*time.Second + time.Millisecond)
			stop()
			if told.String() != want {
				t.Errorf("%q, want %q", &told, want)
			}
		})
	}
}

// Each line leaves as soon as it is there. A slow input is no reason to give up.
func TestLinesAreSentAsTheyCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		input, log := io.Pipe()
		defer log.Close()
		p, link, done := start(t, &sending{template: &template{lines: readLines("-", input)}, count: unknown, timeout: 5 * time.Second})
		for n, line := range []string{"one", "two"} {
			time.Sleep(20 * time.Second)
			io.WriteString(log, line+"\n")
			if got := p.Until("the line leaves before the next one is there", "transfer"); !strings.Contains(string(got.Payload), line) {
				t.Errorf("%q was sent, want %q", got.Payload, line)
			}
			p.Write(amqptest.Accept(uint32(n)))
		}
		log.Close()
		p.Until("", "detach")
		p.Write(amqptest.Detach(link, true))
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
