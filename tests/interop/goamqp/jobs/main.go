package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/Azure/go-amqp"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	conn := must(amqp.Dial(ctx, os.Getenv("APP_URL"), nil))
	session := must(conn.NewSession(ctx, nil))
	if source := os.Getenv("APP_SOURCE"); source != "" {
		log.Print(work(ctx, must(session.NewReceiver(ctx, source, &amqp.ReceiverOptions{Credit: 64}))))
	} else {
		log.Print(produce(ctx, session, os.Getenv("APP_TARGET")))
	}
	log.Print(conn.Close())
}

func produce(ctx context.Context, session *amqp.Session, target string) error {
	senders := map[string]*amqp.Sender{
		"named": must(session.NewSender(ctx, target, nil)), "anonymous": must(session.NewSender(ctx, "", nil)),
	}
	for {
		var link, body string
		if _, err := fmt.Scan(&link, &body); err != nil {
			return err
		}
		m := &amqp.Message{Value: body, Properties: &amqp.MessageProperties{To: &target}}
		if err := senders[link].Send(ctx, m, nil); err != nil {
			return err
		}
	}
}

// work accepts messages until an error occurs. If $APP_FAIL_EVERY is n, it settles every nth delivery as modified with
// delivery-failed instead.
func work(ctx context.Context, receiver *amqp.Receiver) error {
	nth, _ := strconv.Atoi(os.Getenv("APP_FAIL_EVERY"))
	for attempt := 1; ; attempt++ {
		m, err := receiver.Receive(ctx, nil)
		switch {
		case err != nil:
		case nth > 0 && attempt%nth == 0:
			err = receiver.ModifyMessage(ctx, m, &amqp.ModifyMessageOptions{DeliveryFailed: true})
		default:
			fmt.Println("received", m.Value)
			time.Sleep(5 * time.Millisecond)
			err = receiver.AcceptMessage(ctx, m)
		}
		if err != nil {
			return err
		}
	}
}
