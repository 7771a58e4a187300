package trace

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func dial(t *testing.T, r *bubble.Router, container string) *raw.Conn {
	c := must(raw.Client(must(r.DialConn(config.RoleNormal, 0)), raw.Options{Container: container, MaxFrame: 16 << 10, Window: 2048}))
	t.Cleanup(c.Abort)
	return c
}

// receive attaches a receiver that settles nothing and gets no more credit.
func receive(t *testing.T, r *bubble.Router, name, source, selector string, credit uint32, capabilities ...amqp.Symbol) *raw.Receiver {
	x := dial(t, r, name).MustSession().MustReceiver(source, raw.ReceiverOptions{Manual: true, Attach: func(a *frames.Attach) {
		if a.Source.Capabilities = capabilities; selector != "" {
			filter := encoding.Described{Descriptor: amqp.Symbol("apache.org:selector-filter:string"), Value: selector}
			a.Source.Filter = must(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("selector"), Value: filter}}))
		}
	}})
	x.AddCredit(credit)
	return x
}

type step struct {
	Kind, Name, Status string
	Steps              []step
}

// reached are the receivers and brokers that can get the message.
func (s step) reached() (names []string) {
	if (s.Kind == "receiver" || s.Kind == "broker") && (s.Status == "delivered" || s.Status == "waits") {
		names = append(names, s.Name)
	}
	for _, below := range s.Steps {
		names = append(names, below.reached()...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

type result struct {
	Result, Summary string
	Receivers       int
	Complete        bool
	Path            step
	JSON            string `json:"-"`
}

// A courier is the client of a trace.
type courier struct {
	t       *testing.T
	out     *raw.Sender
	in      *raw.Receiver
	reply   []byte
	replies int
	// failures are the statuses with which routers seem to fail; 0 for no answer.
	failures map[string]int32
}

func newCourier(t *testing.T, r *bubble.Router) *courier {
	c, s := &courier{t: t}, dial(t, r, "courier").MustSession()
	c.in = s.MustReceiver("", raw.ReceiverOptions{Name: "replies", Dynamic: true, Credit: 100, Frame: func(f *raw.Frame) { c.reply = append(c.reply, f.Payload...) }})
	c.out = s.MustSender("", raw.SenderOptions{Name: "requests"})
	synctest.Wait()
	return c
}

func member(m any, key string) any {
	for _, e := range m.(encoding.Map) {
		if e.Key == key {
			return e.Value
		}
	}
	return nil
}

func (c *courier) request(to string, body map[string]any) *messaging.Message {
	c.t.Helper()
	var m encoding.Map
	for key, v := range body {
		m = append(m, encoding.MapEntry{Key: key, Value: v})
	}
	c.reply = nil
	request := &messaging.Message{
		Properties:            &messaging.Properties{To: to, HasTo: true, ReplyTo: c.in.Address()},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: "GET-TRACE"}}, Body: m,
	}
	if err := c.out.Send(must(request.Append(nil)), false); err != nil {
		c.t.Fatal(err)
	}
	synctest.Wait()
	if c.replies++; c.in.Messages() != c.replies {
		c.t.Fatalf("%s has not answered", to)
	}
	return must(messaging.DecodeMessage(c.reply))
}

func (c *courier) trace(body map[string]any) (r result) {
	c.t.Helper()
	for {
		reply := c.request("$management", body)
		if text, done := member(reply.Body, "result").(string); done {
			if err := json.Unmarshal([]byte(text), &r); err != nil {
				c.t.Fatal(err)
			}
			r.JSON = text
			return r
		}
		questions, ok := member(reply.Body, "questions").([]any)
		if !ok {
			c.t.Fatalf("the reply is %v", reply.ApplicationProperties)
		}
		var answers []any
		for _, q := range questions {
			id, prefix := member(q, "router").(string), "_topo/0/"
			if member(q, "edge") == true {
				prefix = "_edge/"
			}
			if status, fails := c.failures[id]; fails {
				answers = append(answers, encoding.Map{{Key: "failure", Value: "it failed"}, {Key: "status", Value: status}})
				continue
			}
			answer := c.request(prefix+id+"/$management", map[string]any{"question": member(q, "question")})
			answers = append(answers, encoding.Map{{Key: "answer", Value: answer.Body}})
		}
		body = map[string]any{"state": member(reply.Body, "state"), "answers": answers}
	}
}

// A broker accepts all links. It counts what it gets, and sends that back on its sender, if it has one.
type broker struct {
	*amqptest.Peer
	received    int
	queue       [][]byte
	sender      *amqptest.Frame // the attach of it
	handle      uint32
	sent, limit uint32
}

// serve answers the frames that have come.
func (b *broker) serve() {
	for _, f := range b.All("") {
		switch kind := f.Text; {
		case hasWord(kind, "begin"):
			begin := amqptest.Begin()
			begin.RemoteChannel, begin.HasRemoteChannel = f.Channel, true
			b.Write(amqptest.On(f.Channel, begin))
		case hasWord(kind, "attach"):
			var a frames.Attach
			f.Decode(&a)
			a.Role, a.HasInitialDeliveryCount = !a.Role, true
			if b.Write(amqptest.On(f.Channel, &a)); a.Role == amqp.RoleSender {
				b.sender, b.handle = &f, a.Handle
				continue
			}
			b.Write(amqptest.On(f.Channel, &frames.Flow{
				IncomingWindow: 1 << 20, OutgoingWindow: 1 << 20, Handle: a.Handle, HasHandle: true, HasDeliveryCount: true, LinkCredit: 1000, HasLinkCredit: true,
			}))
		case hasWord(kind, "flow") && b.sender != nil && f.Channel == b.sender.Channel:
			var flow frames.Flow
			if f.Decode(&flow); flow.HasLinkCredit {
				b.limit = uint32(flow.DeliveryCount) + flow.LinkCredit
			}
		case hasWord(kind, "transfer"):
			b.received++
			b.queue = append(b.queue, slices.Clone(f.Payload))
		}
	}
	for ; len(b.queue) > 0 && b.sent < b.limit; b.sent++ {
		transfer := &frames.Transfer{
			Handle: b.handle, DeliveryID: amqp.DeliveryNumber(b.sent), HasDeliveryID: true, DeliveryTag: []byte{byte(b.sent)}, HasDeliveryTag: true, HasMessageFormat: true,
		}
		b.Write(amqptest.Frame{Channel: b.sender.Channel, Body: transfer, Payload: b.queue[0]})
		b.queue = b.queue[1:]
	}
}

func hasWord(text, word string) bool {
	return slices.Contains(strings.Fields(text)[:min(2, len(strings.Fields(text)))], word)
}
