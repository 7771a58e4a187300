package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/Azure/go-amqp"
)

const timeout = 3 * time.Second

var background = context.Background()

func main() {
	go stayConnected(work)
	stayConnected(runCommands)
}

func hasSetting(setting string) bool { return slices.Contains(os.Args[1:], setting) }

func stayConnected(use func(*amqp.Session) error) {
	for {
		log.Print(withSession(use))
		if !hasSetting("amqp.Dial") {
			os.Exit(1)
		}
		time.Sleep(time.Second)
	}
}

func withSession(use func(*amqp.Session) error) error {
	conn, err := amqp.Dial(background, "amqps://localhost:"+os.Getenv("APP_PORT"), nil)
	if err != nil {
		return err
	}
	session, err := conn.NewSession(background, nil)
	if err == nil {
		err = use(session)
	}
	return errors.Join(err, conn.Close())
}

func work(session *amqp.Session) error {
	receiver, err := session.NewReceiver(background, os.Getenv("APP_SOURCE"), nil)
	if err != nil {
		return err
	}
	replies, err := session.NewSender(background, "", nil)
	if err != nil {
		return err
	}
	for {
		m, err := receiver.Receive(background, nil)
		if err != nil {
			return err
		}
		fmt.Println("received", m.Value)
		if err := receiver.AcceptMessage(background, m); err != nil {
			return err
		}
		if strings.HasPrefix(fmt.Sprint(m.Value), "slow") {
			time.Sleep(2 * timeout)
		}
		if m.Properties == nil || m.Properties.ReplyTo == nil {
			continue
		}
		properties := &amqp.MessageProperties{To: m.Properties.ReplyTo, CorrelationID: m.Properties.CorrelationID}
		if err := replies.Send(background, &amqp.Message{Value: m.Value, Properties: properties}, nil); err != nil {
			return err
		}
	}
}

func runCommands(session *amqp.Session) error {
	sender, err := session.NewSender(background, os.Getenv("APP_TARGET"), nil)
	if err != nil {
		return err
	}
	for {
		var command, body string
		if _, err := fmt.Scan(&command, &body); err != nil {
			os.Exit(0)
		}
		m := &amqp.Message{Value: body, Header: &amqp.MessageHeader{Durable: hasSetting("Durable: true")}}
		switch command {
		case "send":
			err = send(sender, m)
		case "request":
			err = request(session, sender, m)
		default:
			err = sendAndClose(m)
		}
		if err != nil {
			return err
		}
		fmt.Println("done", body)
	}
}

func send(sender *amqp.Sender, m *amqp.Message) error {
	if !hasSetting("SendWithReceipt") {
		return sender.Send(background, m, nil)
	}
	receipt, err := sender.SendWithReceipt(background, m, nil)
	if err != nil {
		return err
	}
	state, err := receipt.Wait(background)
	if _, accepted := state.(*amqp.StateAccepted); err == nil && !accepted {
		return fmt.Errorf("%v has the outcome %T", m.Value, state)
	}
	return err
}

func request(session *amqp.Session, sender *amqp.Sender, m *amqp.Message) error {
	receiver, err := session.NewReceiver(background, "", &amqp.ReceiverOptions{DynamicAddress: true})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	m.Properties = &amqp.MessageProperties{ReplyTo: new(receiver.Address())}
	if err := sender.Send(ctx, m, nil); err != nil {
		return err
	}
	reply, err := receiver.Receive(ctx, nil)
	if err != nil {
		return err
	}
	if reply.Value != m.Value {
		return fmt.Errorf("the reply to %v is %v", m.Value, reply.Value)
	}
	return errors.Join(receiver.AcceptMessage(background, reply), receiver.Close(background))
}

func sendAndClose(m *amqp.Message) error {
	return withSession(func(session *amqp.Session) error {
		sender, err := session.NewSender(background, os.Getenv("APP_TARGET"), nil)
		if err != nil {
			return err
		}
		return sender.Send(background, m, &amqp.SendOptions{Settled: true})
	})
}
