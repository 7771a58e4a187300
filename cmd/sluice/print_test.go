package main

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
)

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestUnwrittenMessagesAreReleased(t *testing.T) {
	for _, cmd := range []string{"receive q -n 1", "receive q -n 1 --reject", "reply q --count 1", "request service x --reply-to q"} {
		for _, format := range []string{"text", "json", "yaml"} {
			t.Run(cmd+" "+format, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				url := "amqp://" + serveRouter(t, yamlConfig(t, "listener: {host: 127.0.0.1, port: 0}")).Addrs()[0].String()
				_, session, err := openSession(t, client.Options{URL: url})
				noError(t, err)
				var stderr syncBuffer
				status := make(chan int, 1)
				go func() {
					status <- sluice(strings.Fields("sluice "+cmd+" -o "+format+" --url "+url), fullDisk{}, &stderr)
				}()
				m := goamqp.NewMessage([]byte("order"))
				if strings.HasPrefix(cmd, "request") {
					service, err := session.NewReceiver(ctx, "service", nil)
					noError(t, err)
					request, err := service.Receive(ctx, nil)
					noError(t, err)
					noError(t, service.AcceptMessage(ctx, request))
					m.Properties = request.Properties
				}
				sender, err := session.NewSender(ctx, "q", nil)
				noError(t, err)
				receipt, err := sender.SendWithReceipt(ctx, m, nil)
				noError(t, err)
				state, err := receipt.Wait(ctx)
				noError(t, err)
				if _, released := state.(*goamqp.StateReleased); !released {
					t.Errorf("the message was %T", state)
				}
				if got := <-status; got != command.ExitFailed || !strings.Contains(stderr.String(), syscall.ENOSPC.Error()) {
					t.Errorf("status %d: %s", got, &stderr)
				}
			})
		}
	}
}
