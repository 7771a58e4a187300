package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
)

// A storingBroker stores messages by the target of their link. It refuses a queue whose name ends in "missing", never
// answers for one that ends in "mute", takes one message for one that ends in "blocked" until unblock is called, and
// rejects the body "bad". It leaves "hold" unsettled, and ends the link for "detach" and "crash", and the session for "end".
type storingBroker struct {
	*limitedBroker
	asked   []string // target and capabilities of each attach
	stored  map[string][]string
	blocked []links.ControlMessage
	flowing bool
}

func newStoringBroker(r *bubble.Router, perClient bool) *storingBroker {
	b := &storingBroker{stored: map[string][]string{}}
	b.limitedBroker = &limitedBroker{sessions: 1000, links: 1000, attach: b.attachQueue}
	b.connect(r, perClient)
	return b
}

func (b *storingBroker) with(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *storingBroker) attachQueue(e *transport.Endpoint, a *frames.Attach) {
	queue, credit := a.Target.Target.Address, uint32(100)
	b.with(func() { b.asked = append(b.asked, fmt.Sprint(queue, a.Target.Target.Capabilities)) })
	switch {
	case strings.HasSuffix(queue, "missing"):
		e.Refuse(notFound)
		return
	case strings.HasSuffix(queue, "mute"):
		return
	case strings.HasSuffix(queue, "blocked"):
		credit = 1
	}
	e.Accept(links.NewControlReceiver(a, links.ControlReceiverOptions{
		Credit: credit, MaxMessageSize: 8 << 20, Deliver: func(m links.ControlMessage) { b.with(func() { b.store(e, queue, m) }) },
	}), answerTo(a))
}

func (b *storingBroker) store(e *transport.Endpoint, queue string, m links.ControlMessage) {
	decoded, err := messaging.DecodeMessage(m.Bytes)
	if err != nil || decoded.Body == "bad" {
		m.Done(messaging.Rejected(amqp.Errorf(amqp.CondNotAllowed, "bad message")))
		return
	}
	switch refusal := amqp.Errorf(amqp.CondNotAllowed, "wrong user"); decoded.Body {
	case "hold":
		return
	case "detach":
		e.Detach(true, refusal)
		return
	case "crash":
		e.Detach(true, amqp.Errorf(amqp.CondInternalError, "the queue has crashed"))
		return
	case "end":
		e.Session().End(refusal)
		return
	}
	b.stored[queue] = append(b.stored[queue], decoded.Body.(string))
	if strings.HasSuffix(queue, "blocked") && !b.flowing {
		b.blocked = append(b.blocked, m)
		return
	}
	m.Done(messaging.Accepted)
}

func (b *storingBroker) unblock() {
	b.with(func() {
		b.flowing = true
		for _, m := range b.blocked {
			m.Done(messaging.Accepted)
		}
	})
}

// shortly lets all happen that needs no timeout.
func shortly() {
	time.Sleep(200 * time.Millisecond)
	synctest.Wait()
}

func (b *storingBroker) wantStored(t *testing.T, queue string, want ...string) {
	t.Helper()
	shortly()
	b.with(func() {
		if got := b.stored[queue]; !slices.Equal(got, want) {
			t.Errorf("%s has %d messages %.20q, want %d: %.20q", queue, len(got), got, len(want), want)
		}
	})
}

func (b *storingBroker) wantAsked(t *testing.T, want ...string) {
	t.Helper()
	shortly()
	b.with(func() {
		if slices.Sort(b.asked); !slices.Equal(b.asked, want) {
			t.Errorf("the broker was asked for %q, want %q", b.asked, want)
		}
	})
}

// A relayClient has an anonymous link on handle 0.
type relayClient struct {
	*Peer
	sent     uint32
	outcomes map[uint32]string
}

func newRelayClient(r *bubble.Router) *relayClient {
	return &relayClient{Peer: r.Sender("client", ""), outcomes: map[uint32]string{}}
}

// messageFor encodes a message. JMS is the value of x-opt-jms-dest, if there is one.
func messageFor(t testing.TB, to, body string, jms ...int8) []byte {
	m := &messaging.Message{Properties: &messaging.Properties{To: to}, Body: body}
	for _, kind := range jms {
		m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-jms-msg-type"), Value: int8(5)}, {Key: amqp.Symbol("x-opt-jms-dest"), Value: kind}}
	}
	b, err := m.Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// frame returns the next transfer.
func (p *relayClient) frame(settled bool, to, body string, jms ...int8) Frame {
	t := Transfer(0, p.sent)
	t.Settled, t.HasSettled = settled, settled
	p.sent++
	return With(t, messageFor(p.T, to, body, jms...))
}

func (p *relayClient) send(to, body string, jms ...int8) {
	p.Write(p.frame(false, to, body, jms...))
}

// wantOutcome checks the outcome of the messages from first to last. Want is a part of the trace of their disposition.
func (p *relayClient) wantOutcome(first, last uint32, want string) {
	p.T.Helper()
	shortly()
	for _, f := range p.All("disposition") {
		var d frames.Disposition
		f.Decode(&d)
		for id := uint32(d.First); id <= uint32(max(d.First, d.Last)); id++ {
			p.outcomes[id] = f.Text
		}
	}
	for id := first; id <= last; id++ {
		if got := p.outcomes[id]; !strings.Contains(got, want) || want == "" && got != "" {
			p.T.Fatalf("message %d has the outcome %q, want %q", id, got, want)
		}
	}
}

// droppedAt is the number of messages that a router has counted as lost.
func droppedAt(r *bubble.Router) uint64 {
	shortly()
	var sum forward.Stats
	table := r.Inside().Shared.Table
	table.All(func(a *forward.Address) { sum.Add(&a.Stats) })
	sum.Add(&table.Past)
	return sum.Dropped()
}

// overAnonymousPaths runs a test for a client at the first router and a broker at the last, which alone has the routes.
func overAnonymousPaths(t *testing.T, routes []config.LinkRoute, test func(t *testing.T, first, last *bubble.Router)) {
	o := bubble.Options{Limits: config.Limits{MaxSessions: 2 * onDemandLinks, LocalTransactions: true}}
	t.Run("one router", bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: routes, Limits: o.Limits})
		test(t, r, r)
	}))
	for _, from := range []string{"interior", "edge", "edge that asks"} {
		t.Run(from, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, o, "A", "B").Line()
			first := m.Router("A")
			if from != "interior" {
				first = m.AddEdge(o, "E")
				first.Join(m.Router("A"))
			}
			addRoutes(t, m.Router("B"), routes...)
			m.Settle()
			if from == "edge that asks" { // as behind an interior router that does not tell its patterns
				first.Inside().Shared.Routes.ResetBeyond(true)
			}
			test(t, first, m.Router("B"))
		}))
	}
}
