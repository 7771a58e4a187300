package mesh

import (
	"context"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// Whoever asks a router for its state again and again, on the same links, gets answers again when the router is back.
func TestRequestsToARouterThatWasAway(t *testing.T) {
	t.Parallel()
	m := start(t, harness.Pair())
	ctx := t.Context()
	c, err := amqp.Dial(ctx, "amqp://"+m.Addr("A"), nil)
	must(t, err)
	defer c.Close()
	s, err := c.NewSession(ctx, nil)
	must(t, err)
	in, err := s.NewReceiver(ctx, "", &amqp.ReceiverOptions{DynamicAddress: true, Credit: 10})
	must(t, err)
	out, err := s.NewSender(ctx, "amqp:/_topo/0/B/$management", nil)
	must(t, err)
	reply := in.Address()
	ask := func() error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if _, err := out.SendWithReceipt(ctx, &amqp.Message{
			Properties:            &amqp.MessageProperties{ReplyTo: &reply, MessageID: "1"},
			ApplicationProperties: map[string]any{"operation": "GET-MGMT-NODES", "type": "org.amqp.management"}, Value: map[string]any{},
		}, nil); err != nil {
			return err
		}
		answer, err := in.Receive(ctx, nil)
		if err == nil {
			err = in.AcceptMessage(ctx, answer)
		}
		return err
	}
	answers := func() {
		t.Helper()
		if !harness.Eventually(harness.Patience, func() bool { return ask() == nil }) {
			t.Fatal("there is no answer")
		}
	}
	answers()
	for _, end := range []func(){m.Router("B").Stop, func() { m.Router("B").Kill() }} {
		end()
		ask() // nobody answers
		m.Start("B")
		m.WaitTrunks()
		answers()
	}
}
