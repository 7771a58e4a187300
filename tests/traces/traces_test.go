package traces

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
)

func TestMain(m *testing.M) {
	code := m.Run()
	harness.Cleanup()
	os.Exit(code)
}

// A span is one as the collector has read it.
type span struct {
	Router, Trace, Span, Parent, Name string
	Start, End                        int64
	Attributes                        map[string]any
	Events                            []map[string]any
}

// collector starts a collector and returns its URL, and the spans that it gets.
func collector(t *testing.T) (url string, spans <-chan span) {
	t.Helper()
	cmd := exec.Command(harness.Program(t, "tests/traces/collector"))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	lines := bufio.NewScanner(out)
	lines.Scan()
	got := make(chan span, 1000)
	done := make(chan struct{})
	url = "http://" + lines.Text()
	go func() {
		defer close(done)
		for lines.Scan() {
			var s span
			if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
				t.Error(err)
			}
			got <- s
		}
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-done
		cmd.Wait()
	})
	return url, got
}

// mesh is two routers that send traces to a collector, a sender at A and a receiver at B.
func mesh(t *testing.T, url string, oneIn int) (*amqp.Sender, *amqp.Receiver) {
	t.Helper()
	plan := harness.Pair()
	plan.Self = fmt.Sprintf("traceCollector: %s\ntraceOneIn: %d", url, oneIn)
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	ctx := t.Context()
	session := func(name, container string) *amqp.Session {
		c, err := amqp.Dial(ctx, "amqp://"+m.Addr(name), &amqp.ConnOptions{ContainerID: container})
		must(t, err)
		t.Cleanup(func() { c.Close() })
		s, err := c.NewSession(ctx, nil)
		must(t, err)
		return s
	}
	in, err := session("B", "worker").NewReceiver(ctx, "orders", &amqp.ReceiverOptions{Credit: 100})
	must(t, err)
	out, err := session("A", "shop").NewSender(ctx, "orders", nil)
	must(t, err)
	return out, in
}

var must = rig.Must

const (
	trace  = "4bf92f3577b34da6a3ce929d0e0e4736"
	parent = "00f067aa0ba902b7"
)

// receive takes a message and returns the trace that it names for its receiver.
func receive(t *testing.T, in *amqp.Receiver) (id, span string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	m, err := in.Receive(ctx, nil)
	must(t, err)
	must(t, in.AcceptMessage(ctx, m))
	value, _ := m.Annotations["x-opt-traceparent"].(string)
	if value == "" {
		return "", ""
	}
	part := strings.Split(value, "-")
	if len(part) != 4 || part[0] != "00" {
		t.Fatalf("traceparent is %q", value)
	}
	return part[1], part[2]
}

// A message whose sender has begun a trace leaves a span at each router. Each is the parent of the next, and the last one that
// of the receiver. Annotations come before application-properties.
func TestTraceOfTheSender(t *testing.T) {
	url, spans := collector(t)
	out, in := mesh(t, url, 0)
	begun := "00-" + trace + "-" + parent + "-01"
	for name, message := range map[string]*amqp.Message{
		"annotations": {Annotations: amqp.Annotations{"other": int32(1), "traceparent": begun, "x": "y"}, Data: [][]byte{[]byte("a")},
			ApplicationProperties: map[string]any{"traceparent": "00-" + strings.Repeat("1", 32) + "-" + parent + "-01"}},
		"application-properties": {Properties: &amqp.MessageProperties{MessageID: "1"}, ApplicationProperties: map[string]any{"a": 1, "traceparent": begun}, Data: [][]byte{[]byte("b")}},
	} {
		t.Run(name, func(t *testing.T) {
			send(t, out, message)
			gotTrace, gotSpan := receive(t, in)
			by := make(map[string]span)
			for range 2 {
				s := next(t, spans)
				by[s.Router] = s
			}
			a, b := by["A"], by["B"]
			if a.Trace != trace || b.Trace != trace || gotTrace != trace {
				t.Errorf("traces %s, %s and %s", a.Trace, b.Trace, gotTrace)
			}
			if a.Parent != parent || b.Parent != a.Span || gotSpan != b.Span {
				t.Errorf("A has %s after %s, B %s after %s, and the receiver comes after %s", a.Span, a.Parent, b.Span, b.Parent, gotSpan)
			}
			if a.Name != "route orders" || a.Attributes["sluice.from"] != "shop" || a.Attributes["sluice.outcome"] != "accepted" {
				t.Errorf("%+v", a)
			}
			var id any
			if message.Properties != nil {
				id = message.Properties.MessageID
			}
			if a.Attributes["messaging.message.id"] != id || b.Attributes["messaging.message.id"] != id {
				t.Errorf("the message-id is %v, but the spans have %v and %v", id, a.Attributes, b.Attributes)
			}
			if len(b.Events) != 1 || b.Events[0]["name"] != "sent" || b.Events[0]["sluice.to"] != "worker" {
				t.Errorf("%+v", b)
			}
			if sent := int64(b.Events[0]["time"].(float64)); b.Start > sent+int64(time.Millisecond) || b.End < b.Start || time.Since(time.Unix(0, b.Start)) > time.Hour {
				t.Errorf("from %d over %d to %d", b.Start, sent, b.End)
			}
		})
	}
}

// A traced message among many that come with it leaves its spans, and they none.
func TestTracedMessageAmongOthers(t *testing.T) {
	url, spans := collector(t)
	out, in := mesh(t, url, 0)
	const n = 60
	for i := range n {
		m := amqp.NewMessage([]byte("x"))
		m.ApplicationProperties = map[string]any{"n": int32(i)}
		if i == n/2 {
			m.ApplicationProperties["traceparent"] = "00-" + trace + "-" + parent + "-01"
		}
		send(t, out, m)
	}
	for i := range n {
		if id, _ := receive(t, in); (id != "") != (i == n/2) {
			t.Errorf("message %d has the trace %q", i, id)
		}
	}
	for range 2 {
		if s := next(t, spans); s.Trace != trace {
			t.Errorf("%+v", s)
		}
	}
	if len(spans) > 0 {
		t.Errorf("%d spans more", len(spans))
	}
}

// A sender that does not want its message recorded is heeded. Others begin traces now and then, at the first router.
func TestTracesThatRoutersBegin(t *testing.T) {
	url, spans := collector(t)
	out, in := mesh(t, url, 1)
	send(t, out, &amqp.Message{Annotations: amqp.Annotations{"x-opt-traceparent": "00-" + trace + "-" + parent + "-00"}, Data: [][]byte{nil}})
	if id, after := receive(t, in); id != trace || after != parent {
		t.Errorf("the trace that the receiver sees is %q", id)
	}
	send(t, out, amqp.NewMessage([]byte("x")))
	id, last := receive(t, in)
	by := make(map[string]span)
	for range 2 {
		s := next(t, spans)
		by[s.Router] = s
	}
	if a, b := by["A"], by["B"]; a.Trace != id || b.Trace != id || id == trace || b.Parent != a.Span || last != b.Span || strings.Trim(a.Parent, "0") != "" {
		t.Errorf("%+v, %+v; the receiver comes after %s of %s", a, b, last, id)
	}
}

// send sends a message without waiting for its outcome.
func send(t *testing.T, out *amqp.Sender, m *amqp.Message) {
	t.Helper()
	_, err := out.SendWithReceipt(t.Context(), m, nil)
	must(t, err)
}

// next returns the next span.
func next(t *testing.T, spans <-chan span) span {
	t.Helper()
	select {
	case s := <-spans:
		return s
	case <-time.After(harness.Patience):
		t.Fatal("the collector gets no span")
		panic("unreachable")
	}
}
