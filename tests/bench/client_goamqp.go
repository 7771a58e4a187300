package main

import (
	"context"
	"fmt"
	"net"

	goamqp "github.com/Azure/go-amqp"
)

// libraryCredit is the credit of a go-amqp receiver. It exceeds the messages in flight, so it never limits the rate.
const libraryCredit = 4 * libraryWindow

// A libraryClient sends or receives with go-amqp, so it frames, copies and acknowledges messages as an application does.
// It takes part only in one-way workloads, and only one goroutine may send.
type libraryClient struct {
	clientOptions
	ctx      context.Context
	session  *goamqp.Session
	sender   *goamqp.Sender
	message  *goamqp.Message // reused; only the stamp in its body changes
	receipts chan goamqp.SendReceipt
}

func newLibraryClient(ctx context.Context, conn net.Conn, o clientOptions) (client, error) {
	c, err := goamqp.NewConn(ctx, conn, nil)
	if err != nil {
		return nil, err
	}
	session, err := c.NewSession(ctx, nil)
	if err != nil {
		return nil, err
	}
	return &libraryClient{clientOptions: o, ctx: ctx, session: session, receipts: make(chan goamqp.SendReceipt, libraryCredit)}, nil
}

func (c *libraryClient) subscribe(addresses []string) {
	for _, address := range addresses {
		r, err := c.session.NewReceiver(c.ctx, address, &goamqp.ReceiverOptions{Credit: libraryCredit})
		if err != nil {
			c.tally.fail(err)
			return
		}
		go func() { c.tally.fail(c.receive(r)) }()
	}
}

func (c *libraryClient) receive(r *goamqp.Receiver) error {
	for {
		m, err := r.Receive(c.ctx, nil)
		if err != nil {
			return err
		}
		if err := r.AcceptMessage(c.ctx, m); err != nil {
			return err
		}
		c.onMessage(c, m.GetData(), "")
	}
}

func (c *libraryClient) subscribeReplies() string {
	panic("BUG: the go-amqp client takes part only in one-way workloads")
}

func (c *libraryClient) openSender(address string) {
	sender, err := c.session.NewSender(c.ctx, address, nil)
	if err != nil {
		c.tally.fail(err)
		return
	}
	c.sender = sender
	go func() { c.tally.fail(c.countOutcomes()) }()
}

// awaitCredit and flush have nothing to do, because go-amqp waits for credit and writes in each send.
func (c *libraryClient) awaitCredit() {}
func (c *libraryClient) flush()       {}

func (c *libraryClient) send(m message) {
	if err := c.transfer(&m); err != nil {
		c.tally.fail(err)
	}
}

func (c *libraryClient) transfer(m *message) error {
	if c.message == nil {
		c.message = new(goamqp.Message)
		if err := c.message.UnmarshalBinary(m.appendAMQP(nil, false)); err != nil {
			return err
		}
	}
	body := c.message.GetData()
	c.message.Data[0] = m.appendStamp(body[:len(body)-stampSize])
	if m.sequence == 0 { // the outcome of a probe is not counted
		return c.sender.Send(c.ctx, c.message, nil)
	}
	receipt, err := c.sender.SendWithReceipt(c.ctx, c.message, nil)
	if err != nil {
		return err
	}
	select {
	case c.receipts <- receipt:
		return nil
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
}

func (c *libraryClient) countOutcomes() error {
	for {
		select {
		case receipt := <-c.receipts:
			state, err := receipt.Wait(c.ctx)
			if err != nil {
				return err
			}
			if _, accepted := state.(*goamqp.StateAccepted); !accepted {
				return fmt.Errorf("a delivery was settled as %T", state)
			}
			c.tally.accepted.Add(1)
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
	}
}
