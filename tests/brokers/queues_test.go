package brokers

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// manage makes an idempotent request to the management node of RabbitMQ 4.
func (r *rabbit) manage(t testing.TB, method, path string, body map[string]any) {
	t.Helper()
	// A request fails if it overtakes the credit for its reply, which the library grants in the background.
	reply := eventually(t, func() (*goamqp.Message, error) { return r.request(t, method, path, body) })
	if status := *reply.Properties.Subject; !strings.HasPrefix(status, "2") {
		t.Fatalf("%s %s: %s %v", method, path, status, reply.Value)
	}
}

func (r *rabbit) request(t testing.TB, method, path string, body map[string]any) (*goamqp.Message, error) {
	c := dial(t, r.addr())
	defer c.close()
	paired, settled := map[string]any{"paired": true}, goamqp.SenderSettleModeSettled.Ptr()
	first := goamqp.ReceiverSettleModeFirst.Ptr()
	out, err := c.session.NewSender(ctx(t), "/management", &goamqp.SenderOptions{
		Name: "pair", SourceAddress: "/management", Properties: paired, SettlementMode: settled, RequestedReceiverSettleMode: first})
	must(t, err)
	in, err := c.session.NewReceiver(ctx(t), "/management", &goamqp.ReceiverOptions{
		Name: "pair", TargetAddress: "/management", Properties: paired, RequestedSenderSettleMode: settled, SettlementMode: first})
	must(t, err)
	_, err = c.conn.NewSession(ctx(t), nil) // a round trip
	must(t, err)
	err = out.Send(ctx(t), &goamqp.Message{Value: body,
		Properties: &goamqp.MessageProperties{MessageID: "1", To: &path, Subject: &method, ReplyTo: new("$me")}}, nil)
	if err != nil {
		return nil, err
	}
	return in.Receive(ctx(t), nil)
}

var quorum = map[string]any{"x-queue-type": "quorum"}

// declare creates the durable queue with this address.
func (r *rabbit) declare(t testing.TB, address string, arguments map[string]any) {
	t.Helper()
	r.manage(t, "PUT", address, map[string]any{"durable": true, "arguments": arguments})
}

// leftovers empties a queue over a direct connection.
func (r *rabbit) leftovers(t testing.TB, address string) (list []*goamqp.Message) {
	t.Helper()
	c := dial(t, r.addr())
	defer c.close()
	in, out := c.receiver(address, 100), c.sender(address)
	if !harness.Eventually(harness.Patience, func() bool { return c.send(out, durable("end")) == "accepted" }) {
		t.Fatalf("%s takes no message", address)
	}
	for {
		m := c.next(in)
		must(t, in.AcceptMessage(ctx(t), m))
		if string(m.GetData()) == "end" {
			return list
		}
		list = append(list, m)
	}
}

func durable(body string) *goamqp.Message {
	m := goamqp.NewMessage([]byte(body))
	m.Header = &goamqp.MessageHeader{Durable: true, Priority: 4}
	return m
}

// forged is a message that RabbitMQ refuses by ending the session.
func forged() *goamqp.Message {
	m := durable("forged")
	m.Properties = &goamqp.MessageProperties{UserID: []byte("somebody")}
	return m
}

func (c *client) close() { _ = c.conn.Close() }

func (c *client) next(in *goamqp.Receiver) *goamqp.Message {
	c.t.Helper()
	m, err := in.Receive(ctx(c.t), nil)
	must(c.t, err)
	return m
}

// fetch gives a receiver with manual credit one, and returns the message.
func (c *client) fetch(in *goamqp.Receiver) *goamqp.Message {
	c.t.Helper()
	must(c.t, in.IssueCredit(1))
	return c.next(in)
}

// send returns the outcome of a message, or the broker's error however that arrives.
func (c *client) send(out *goamqp.Sender, m *goamqp.Message) string {
	receipt, err := out.SendWithReceipt(ctx(c.t), m, nil)
	var state goamqp.DeliveryState
	if err == nil {
		state, err = receipt.Wait(ctx(c.t))
	}
	if rejected, ok := state.(*goamqp.StateRejected); ok && rejected.Error != nil {
		err = rejected.Error
	}
	if remote, ok := errors.AsType[*goamqp.Error](err); ok {
		return fmt.Sprintf("%s: %s", remote.Condition, remote.Description)
	}
	if err != nil {
		return err.Error()
	}
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", state), "*encoding.State"))
}

// fill sends n numbered messages, with up to window of them in flight. All must be accepted.
func (c *client) fill(out *goamqp.Sender, n, window int) {
	c.t.Helper()
	receipts, limit := make([]goamqp.SendReceipt, window), ctx(c.t)
	for i := range n + window {
		if i >= window {
			state, err := receipts[i%window].Wait(limit)
			if _, ok := state.(*goamqp.StateAccepted); !ok {
				c.t.Fatalf("message %d: %#v, %v", i-window, state, err)
			}
		}
		if i < n {
			var err error
			receipts[i%window], err = out.SendWithReceipt(limit, durable(fmt.Sprint(i)), nil)
			must(c.t, err)
		}
	}
}

// distances are the shortest way through routers, and a long one.
func distances() []place {
	return []place{{"router", harness.Line(1), "A", "A"}, {"mesh", harness.Pair().WithEdge("E", "A"), "E", "B"}}
}

// quietConnector is a connector without a frame trace.
func (r *rabbit) quietConnector() string {
	return strings.Replace(r.connector("guest"), " trace: yes\n", "", 1)
}

var names int

// unique makes a name that the shared broker has not seen, even when tests are repeated.
func unique(name string) string {
	names++
	return fmt.Sprint(name, ".", names)
}
