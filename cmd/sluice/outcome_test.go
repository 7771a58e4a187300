package main

import (
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
)

func TestOutcomeSurvivesTheClose(t *testing.T) {
	ctx := t.Context()
	url := "amqp://" + serveRouter(t, yamlConfig(t, "listener: {host: 127.0.0.1, port: 0}")).Addrs()[0].String()
	_, session, err := openSession(t, client.Options{URL: url})
	noError(t, err)
	sender, err := session.NewSender(ctx, "", nil)
	noError(t, err)
	// Without a receiver, the router releases each message at once.
	to := "nobody"
	receipts := make([]goamqp.SendReceipt, 40)
	for i := range receipts {
		receipts[i], err = sender.SendWithReceipt(ctx, &goamqp.Message{Value: "m", Properties: &goamqp.MessageProperties{To: &to}}, nil)
		noError(t, err)
	}
	_, err = client.Outcome(ctx, &receipts[len(receipts)-1])
	noError(t, err)
	noError(t, sender.Close(ctx))
	for i := range receipts {
		state, err := client.Outcome(ctx, &receipts[i])
		if _, released := state.(*goamqp.StateReleased); !released {
			t.Errorf("message %d is %T: %v", i, state, err)
		}
	}
}
