package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/Azure/go-amqp"
	client "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
)

const clients = 3

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if len(os.Args) > 2 {
		if err := scenario(ctx, "amqp://"+os.Args[1], os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	ended := make(chan error)
	for i := range clients {
		go func() { ended <- work(ctx, "amqp://"+os.Args[1], fmt.Sprintf("orders/%d, new", i)) }()
	}
	var errs []error
	for range clients {
		errs = append(errs, <-ended)
	}
	if err := errors.Join(errs...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("ok")
}

// work does everything once with a queue of this name.
func work(ctx context.Context, url, queue string) error {
	c, err := client.NewEnvironment(url, nil).NewConnection(ctx)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	if _, err := c.Management().DeclareQueue(ctx, &client.QuorumQueueSpecification{Name: queue}); err != nil {
		return fmt.Errorf("declare a queue: %w", err)
	}
	if err := exchange(ctx, c, queue); err != nil {
		return err
	}
	if err := c.Management().DeleteQueue(ctx, queue); err != nil {
		return fmt.Errorf("delete a queue: %w", err)
	}
	if _, err := c.NewPublisher(ctx, &client.QueueAddress{Queue: queue}, nil); err == nil {
		return errors.New("a queue that has been deleted is still there")
	}
	return c.Close(ctx)
}

// exchange sends three messages, and receives them: one is released, and comes again, and one is rejected.
func exchange(ctx context.Context, c *client.AmqpConnection, queue string) error {
	p, err := c.NewPublisher(ctx, &client.QueueAddress{Queue: queue}, nil)
	if err != nil {
		return fmt.Errorf("a publisher: %w", err)
	}
	for _, text := range []string{"one", "two", "three"} {
		r, err := p.Publish(ctx, amqp.NewMessage([]byte(text)))
		if err != nil {
			return fmt.Errorf("publish: %w", err)
		}
		if _, ok := r.Outcome.(*client.StateAccepted); !ok {
			return fmt.Errorf("%s is %T, not accepted", text, r.Outcome)
		}
	}
	in, err := c.NewConsumer(ctx, queue, nil)
	if err != nil {
		return fmt.Errorf("a consumer: %w", err)
	}
	var got []string
	for len(got) < 4 {
		d, err := in.Receive(ctx)
		if err != nil {
			return fmt.Errorf("receive after %q: %w", got, err)
		}
		text := string(d.Message().GetData())
		switch {
		case text == "one" && !slices.Contains(got, text):
			err = d.Requeue(ctx)
		case text == "two":
			err = d.Discard(ctx, nil)
		default:
			err = d.Accept(ctx)
		}
		if err != nil {
			return fmt.Errorf("settle %s: %w", text, err)
		}
		got = append(got, text)
	}
	if slices.Sort(got); !slices.Equal(got, []string{"one", "one", "three", "two"}) {
		return fmt.Errorf("got %q", got)
	}
	return errors.Join(p.Close(ctx), in.Close(ctx))
}
