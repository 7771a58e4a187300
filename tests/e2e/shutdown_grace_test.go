package e2e

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// releasedWithin is the grace period of senders, and the time for their last outcomes.
const releasedWithin = 2 * time.Second

// A steadySender sends ten messages a second and ignores the drain. Its consumer settles each message
// when the next has been sent, so one is always under way.
type steadySender struct {
	out, in          *amqptest.Peer
	settled          bool
	payload          []byte
	sent, got, acked uint32
	detached         bool
}

func (s *steadySender) step() {
	if s.detached {
		return
	}
	// One more message crosses a detach.
	s.detached = len(s.out.All("detach")) > 0
	tr := amqptest.Transfer(0, s.sent)
	tr.Settled, tr.HasSettled = s.settled, s.settled
	s.out.Write(amqptest.With(tr, s.payload))
	s.sent++
	if s.detached {
		s.out.Write(amqptest.Detach(0, true))
	}
	for ; !s.settled && s.acked < s.got; s.acked++ {
		s.in.Write(amqptest.Accept(s.acked))
	}
	s.got += uint32(len(s.in.All("transfer")))
}

// run sends across the start of r's shutdown, until shortly after the grace period.
func (s *steadySender) run(t *testing.T, r *bubble.Router) {
	t.Helper()
	s.step()
	r.Stop()
	start := time.Now()
	for range 12 {
		time.Sleep(99 * time.Millisecond)
		s.step()
	}
	if s.settled && (!s.detached || s.got != s.sent) {
		t.Errorf("%d of %d pre-settled messages arrived; detached: %v", s.got, s.sent, s.detached)
	}
	if !s.settled && (s.got < 10 || s.got == s.sent) {
		t.Errorf("%d of %d messages arrived; want those of the grace period", s.got, s.sent)
	}
	time.Sleep(releasedWithin - time.Since(start))
}

func TestShutdown_CutsOffSenderThatIgnoresDrain(t *testing.T) {
	for _, settled := range []bool{false, true} {
		for _, consumerAt := range []string{"A", "E"} {
			for _, target := range []string{"log", ""} {
				t.Run(fmt.Sprintf("settled=%v/consumer=%s/target=%s", settled, consumerAt, target), bubbles(func(t *testing.T) {
					m := bubble.NewMesh(t, bubble.Options{}, "A")
					a := m.Router("A")
					m.AddEdge(bubble.Options{}, "E").Join(a)
					m.Settle()
					in := m.Router(consumerAt).Receiver("in", "log", 100)
					duplex := a.Receiver("duplex", "replies", 10)
					duplex.Attach(amqptest.Sending("requests", 1, "log"))
					m.Soon()
					payload := encoded(t, &messaging.Message{Properties: &messaging.Properties{To: "log"}, Body: "x"})
					s := steadySender{out: a.Sender("out", target), in: in, settled: settled, payload: payload}
					s.run(t, a)
					duplex.WantAnything()
					duplex.WantEnd("it can fail over")
					if n := len(m.Router("E").Inside().All()); n > 1 || n == 1 && consumerAt == "A" {
						t.Errorf("the edge router has %d connections; want no uplink", n)
					}
					s.out.WantAnything()
					s.out.WantEnd("it has nothing under way")
					a.Ended()
				}))
			}
		}
	}
}

// Every message that reaches the consumer is accepted, so the sender's retries make no duplicates.
func TestShutdown_CutsOffRoutedSender(t *testing.T) {
	for at := range 4 {
		t.Run(fmt.Sprint("router=", at), bubbles(func(t *testing.T) {
			path := routedPath(t)
			broker := path[3].Broker("broker")
			time.Sleep(5 * time.Second)
			l := route(path[0], broker, amqptest.Sending("s", 0, "orders"))
			broker.Write(amqptest.Flow(l.answered.Handle, 0, 100))
			l.client.Until("credit", "flow")
			path[at].Stop()
			start := time.Now()
			var got, accepted uint32
			for i := range uint32(12) {
				l.client.Write(amqptest.With(amqptest.Transfer(0, i), amqptest.Text("x")))
				for range broker.All("transfer") {
					broker.Write(amqptest.Accept(got))
					got++
				}
				accepted += uint32(len(l.client.All("disposition state=accepted")))
				time.Sleep(99 * time.Millisecond)
			}
			if got != 11 || accepted != got {
				t.Errorf("%d messages arrived and %d were accepted; want the 11 of the grace period", got, accepted)
			}
			if path[at].Ended(); time.Since(start) > 2*releasedWithin {
				t.Errorf("the shutdown took %v", time.Since(start))
			}
		}))
	}
}

// A slow worker keeps its senders, and is kept by their messages. Other receivers do not wait for either.
func TestShutdown_SlowWorkerKeepsNoOtherReceiver(t *testing.T) {
	o := bubble.Options{
		Addresses: []config.Address{
			{Prefix: "all", Distribution: config.Multicast}, {Prefix: "events", Distribution: config.Topic}, {Prefix: "spare", Fallback: true},
		},
		Exchanges: []config.Exchange{{Name: "x", Address: "exchange"}},
		Bindings:  []config.Binding{{Exchange: "x", Key: "#", NextHop: "q"}},
	}
	for _, c := range []struct{ target, source string }{
		{"q", "q"}, {"", "q"}, {"all", "all"}, {"events/a", "events/*"}, {"events/a", "$share/g/events/a"}, {"exchange", "q"}, {"spare", "spare"},
	} {
		for _, settled := range []bool{false, true} {
			t.Run(fmt.Sprint(c, settled), bubbles(func(t *testing.T) {
				r := bubble.New(t, o)
				other := r.Receiver("other", "news", 10)
				var worker *amqptest.Peer
				if c.source == "spare" {
					worker = fallback(r, c.source, 0)
				} else {
					worker = r.Receiver("worker", c.source, 0)
				}
				tr := amqptest.Transfer(0, 0)
				tr.Settled, tr.HasSettled = settled, settled
				payload := encoded(t, &messaging.Message{Properties: &messaging.Properties{To: "q", Subject: "s"}, Body: "x"})
				r.Sender("out", c.target).Write(amqptest.With(tr, payload))
				r.Stop()
				time.Sleep(releasedWithin)
				other.WantEnd("nothing waits for it")
				worker.Write(amqptest.Flow(0, 0, 1))
				worker.Until("the message has waited", "transfer")
				worker.Write(amqptest.Accept(0))
				r.Ended()
			}))
		}
	}
}

// The detach is a last resort: a pre-settled sender that holds up only its own consumer keeps its link.
func TestShutdown_KeepsSenderThatStallsNobody(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		s := steadySender{in: r.Receiver("in", "log", 100), out: r.Sender("out", "log"), settled: true, payload: amqptest.Text("x")}
		s.step()
		r.Stop()
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			s.step()
		}
		if s.detached || s.got != s.sent {
			t.Errorf("%d of %d messages arrived; detached: %v", s.got, s.sent, s.detached)
		}
		r.Ended()
	})(t)
}

// A sender that ignores even the detach is still served, but keeps no edge router from its standby.
func TestShutdown_DeafSenderKeepsNoEdgeRouter(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		a, b, e := m.Router("A"), m.Router("B"), m.AddEdge(bubble.Options{}, "E")
		e.Join(a)
		m.Settle()
		e.Join(b)
		till, office := e.Receiver("till", "prices", 10), b.Receiver("office", "readings", 100)
		m.Settle()
		sensor, prices := a.Sender("sensor", "readings"), b.Sender("prices", "prices")
		const readings = 25
		for i := range uint32(readings) {
			sensor.Write(amqptest.With(amqptest.Settled(0, i), amqptest.Text("x")))
			if i == 0 {
				a.Stop()
			}
			time.Sleep(100 * time.Millisecond)
		}
		prices.Write(amqptest.With(amqptest.Settled(0, 0), amqptest.Text("x")))
		shortly()
		till.Until("the edge router uses its standby", "transfer")
		if n := acceptTransfers(office); n != readings {
			t.Errorf("%d of %d readings arrived", n, readings)
		}
		a.Ended()
	})(t)
}

// An edge router keeps its uplink while any of its clients waits for an outcome, whichever of them has connected last.
func TestShutdown_UplinkStaysForAnySender(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A")
		a, e := m.Router("A"), m.AddEdge(bubble.Options{}, "E")
		e.Join(a)
		m.Settle()
		first := e.Receiver("first", "q", 0)
		out, in := e.Sender("out", "q"), e.Receiver("in", "q", 10)
		m.Settle()
		out.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("x")))
		in.Until("the worker has the message", "transfer")
		connections := a.Connections()
		e.Stop()
		time.Sleep(releasedWithin)
		if a.Connections() != connections {
			t.Error("the uplink has ended before the sender has its outcome")
		}
		in.Write(amqptest.Accept(0))
		out.Until("the sender gets the outcome", "disposition")
		first.WantAnything()
		e.Ended()
	})(t)
}
