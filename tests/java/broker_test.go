package java

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// A brokerProcess is an Artemis in a JVM of its own, with a direct connection for inspecting it.
type brokerProcess struct {
	t         testing.TB
	port, dir string
	options   []string

	jvm      *jvm
	conn     *goamqp.Conn
	session  *goamqp.Session
	requests *goamqp.Sender
	replies  *goamqp.Receiver
}

func startBrokerProcess(t testing.TB, options ...string) *brokerProcess {
	b := &brokerProcess{t: t, port: strconv.Itoa(harness.FreePort(t)), dir: t.TempDir(), options: options}
	b.start()
	t.Cleanup(b.kill)
	return b
}

func (b *brokerProcess) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	b.t.Cleanup(cancel)
	return ctx
}

func (b *brokerProcess) start() {
	b.jvm = startJVM(b.t, b.options, "sluice.broker.Artemis", b.port, b.dir)
	var err error
	b.conn, err = goamqp.Dial(b.context(), "amqp://127.0.0.1:"+b.port, &goamqp.ConnOptions{SASLType: goamqp.SASLTypeAnonymous()})
	must(b.t, err)
	b.session, err = b.conn.NewSession(b.context(), nil)
	must(b.t, err)
	b.requests, err = b.session.NewSender(b.context(), "activemq.management", nil)
	must(b.t, err)
	b.replies, err = b.session.NewReceiver(b.context(), "", &goamqp.ReceiverOptions{DynamicAddress: true, Credit: 10})
	must(b.t, err)
}

func (b *brokerProcess) kill() {
	b.jvm.kill()
	_ = b.conn.Close() // reports the lost connection
}

// manage calls an operation of a queue that returns a count. A missing queue counts as empty.
func (b *brokerProcess) manage(queue, operation string) int {
	replyTo := b.replies.Address()
	must(b.t, b.requests.Send(b.context(), &goamqp.Message{
		Properties:            &goamqp.MessageProperties{ReplyTo: &replyTo},
		ApplicationProperties: map[string]any{"_AMQ_ResourceName": "queue." + queue, "_AMQ_OperationName": operation},
		Value:                 "[]",
	}, nil))
	reply, err := b.replies.Receive(b.context(), nil)
	must(b.t, err)
	must(b.t, b.replies.AcceptMessage(b.context(), reply))
	if reply.ApplicationProperties["_AMQ_OperationSucceeded"] != true {
		return 0
	}
	var result [1]int
	must(b.t, json.Unmarshal(fmt.Append(nil, reply.Value), &result))
	return result[0]
}

func (b *brokerProcess) depth(queue string) int { return b.manage(queue, "getMessageCount") }

// fill stores messages whose text is a number, and returns when the broker has accepted them all.
func (b *brokerProcess) fill(queue string, first, count int) {
	sender, err := b.session.NewSender(b.context(), queue, &goamqp.SenderOptions{TargetCapabilities: []string{"queue"}})
	must(b.t, err)
	receipts := make([]goamqp.SendReceipt, count)
	for i := range receipts {
		receipts[i], err = sender.SendWithReceipt(b.context(), &goamqp.Message{Header: &goamqp.MessageHeader{Durable: true}, Value: strconv.Itoa(first + i)}, nil)
		must(b.t, err)
	}
	for _, receipt := range receipts {
		state, err := receipt.Wait(b.context())
		must(b.t, err)
		if _, ok := state.(*goamqp.StateAccepted); !ok {
			b.t.Fatalf("the broker answered %#v", state)
		}
	}
	must(b.t, sender.Close(b.context()))
}

// take empties a queue and counts the copies of each text.
func (b *brokerProcess) take(queue string) map[string]int {
	depth := b.depth(queue)
	receiver, err := b.session.NewReceiver(b.context(), queue, &goamqp.ReceiverOptions{Credit: 500, SourceCapabilities: []string{"queue"}})
	must(b.t, err)
	copies := map[string]int{}
	for range depth {
		message, err := receiver.Receive(b.context(), nil)
		must(b.t, err)
		must(b.t, receiver.AcceptMessage(b.context(), message))
		copies[fmt.Sprint(message.Value)]++
	}
	return copies
}
