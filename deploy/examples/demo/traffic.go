package main

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/Azure/go-amqp"
)

const (
	rate         = 1000 // messages per second that each producer tries to send
	burst        = 10   // messages per tick, because timers are too coarse for single ones
	messageBytes = 4096
	workerCredit = 50
)

// traffic is the producer and the workers of one address, and what they have counted.
type traffic struct {
	address  string
	stalled  atomic.Bool // the workers take no messages
	stopping atomic.Bool // the producer sends no new messages
	finished atomic.Bool // the producer has stopped, and all its messages are accepted

	sent, resent         atomic.Int64
	received, duplicates atomic.Int64
	seen                 sync.Map // the IDs of the received messages
}

// connect opens a connection that lasts until ctx is done.
func connect(ctx context.Context, url, name string) (*amqp.Session, error) {
	conn, err := amqp.Dial(ctx, url, &amqp.ConnOptions{ContainerID: name})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return conn.NewSession(ctx, nil)
}

// produce sends numbered messages without waiting for their outcomes, so only the router can slow it down.
func (t *traffic) produce(ctx context.Context, url string) error {
	session, err := connect(ctx, url, t.address+"-producer")
	if err != nil {
		return err
	}
	sender, err := session.NewSender(ctx, t.address, nil)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var unsettled sync.WaitGroup
	body := make([]byte, messageBytes)
	tick := time.Tick(burst * time.Second / rate)
	for id := uint64(0); !t.stopping.Load(); id++ {
		if id%burst == 0 {
			<-tick
		}
		message := amqp.NewMessage(body)
		message.Properties = &amqp.MessageProperties{MessageID: id}
		receipt, err := sender.SendWithReceipt(ctx, message, nil) // blocks while the router gives no credit
		if err != nil {
			fail(err)
			break
		}
		t.sent.Add(1)
		unsettled.Go(func() {
			if err := t.confirm(ctx, sender, message, receipt); err != nil {
				fail(err)
			}
		})
	}
	unsettled.Wait()
	t.finished.Store(ctx.Err() == nil)
	return context.Cause(ctx)
}

// confirm waits until a worker has accepted the message, and resends it if the router hands it back.
func (t *traffic) confirm(ctx context.Context, sender *amqp.Sender, message *amqp.Message, receipt amqp.SendReceipt) error {
	for {
		outcome, err := receipt.Wait(ctx)
		if err != nil {
			return err
		}
		if _, ok := outcome.(*amqp.StateAccepted); ok {
			return nil
		}
		t.resent.Add(1)
		receipt, err = sender.SendWithReceipt(ctx, message, nil)
		if err != nil {
			return err
		}
	}
}

// work accepts messages until its connection ends.
func (t *traffic) work(ctx context.Context, url string) error {
	session, err := connect(ctx, url, t.address+"-worker")
	if err != nil {
		return err
	}
	receiver, err := session.NewReceiver(ctx, t.address, &amqp.ReceiverOptions{Credit: workerCredit})
	if err != nil {
		return err
	}
	for {
		message, err := receiver.Receive(ctx, nil)
		if err != nil {
			return err
		}
		if err := waitUntil(ctx, func() bool { return !t.stalled.Load() }); err != nil {
			return err
		}
		if _, again := t.seen.LoadOrStore(message.Properties.MessageID, true); again {
			t.duplicates.Add(1)
		} else {
			t.received.Add(1)
		}
		if err := receiver.AcceptMessage(ctx, message); err != nil {
			return err
		}
	}
}

// workAndReconnect is work, but reconnects when its connection is closed. The console suggests closing the connection of a
// stalled worker.
func (t *traffic) workAndReconnect(ctx context.Context, url string) error {
	for {
		err := t.work(ctx, url)
		if _, closed := errors.AsType[*amqp.ConnError](err); !closed {
			return err
		}
	}
}

func waitUntil(ctx context.Context, done func() bool) error {
	for ctx.Err() == nil && !done() {
		time.Sleep(5 * time.Millisecond)
	}
	return context.Cause(ctx)
}
