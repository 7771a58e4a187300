package interop

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

var anonymously = &goamqp.ConnOptions{SASLType: goamqp.SASLTypeAnonymous()}

// startBacklog starts a router that stands in for a broker whose queue "backlog" is never empty. It returns the port.
func startBacklog(t *testing.T) (port string) {
	broker := harness.Start(t, harness.Listeners("", "address {\n  prefix: backlog\n  workQueue: yes\n}\n"))
	conn, err := goamqp.Dial(ctx(t), "amqp://"+broker.AMQP[0], anonymously)
	must(t, err)
	session, err := conn.NewSession(ctx(t), nil)
	must(t, err)
	sender, err := session.NewSender(ctx(t), "backlog", &goamqp.SenderOptions{SettlementMode: goamqp.SenderSettleModeSettled.Ptr()})
	must(t, err)
	var producer sync.WaitGroup
	producer.Go(func() {
		message := goamqp.NewMessage(make([]byte, 1000))
		for t.Context().Err() == nil {
			if sender.Send(t.Context(), message, nil) != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		producer.Wait()
		_ = conn.Close()
	})
	_, port, err = net.SplitHostPort(broker.AMQP[0])
	must(t, err)
	return port
}

// startVisits has consumers of "backlog" come and go until end is called.
func startVisits(t *testing.T, url string) (end func()) {
	running, stop := context.WithCancel(t.Context())
	served := 0
	var visitor sync.WaitGroup
	visitor.Go(func() {
		for running.Err() == nil {
			if visit(running, url) == nil {
				served++
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	return func() {
		stop()
		visitor.Wait()
		t.Logf("%d consumers of the link route were served at %s", served, url)
		if served < 100 {
			t.Error("too few consumers were served")
		}
	}
}

// visit takes five messages, and closes its connection while more are on their way.
func visit(running context.Context, url string) error {
	limited, cancel := context.WithTimeout(running, time.Second)
	defer cancel()
	conn, err := goamqp.Dial(limited, url, anonymously)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	session, err := conn.NewSession(limited, nil)
	if err != nil {
		return err
	}
	receiver, err := session.NewReceiver(limited, "backlog", &goamqp.ReceiverOptions{Credit: 10})
	if err != nil {
		return err
	}
	for range 5 {
		message, err := receiver.Receive(limited, nil)
		if err != nil {
			return err
		}
		if err := receiver.AcceptMessage(limited, message); err != nil {
			return err
		}
	}
	return nil
}
