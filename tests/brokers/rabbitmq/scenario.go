package main

import (
	"context"
	"fmt"
	"strings"

	client "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
)

// scenario prints what the client observes of an existing queue, and leaves it empty.
func scenario(ctx context.Context, url, address string) error {
	queue := strings.TrimPrefix(address, "/queues/")
	c, err := client.NewEnvironment(url, nil).NewConnection(ctx)
	if err != nil {
		return err
	}
	out, err := c.NewPublisher(ctx, &client.QueueAddress{Queue: queue}, nil)
	if err != nil {
		return err
	}
	in, err := c.NewConsumer(ctx, queue, nil)
	if err != nil {
		return err
	}
	for _, steps := range []string{"requeue accept", "discard", "accept"} {
		result, err := out.Publish(ctx, client.NewMessage([]byte(steps)))
		if err != nil {
			return err
		}
		fmt.Printf("%T\n", result.Outcome)
		for step := range strings.FieldsSeq(steps) {
			d, err := in.Receive(ctx)
			if err != nil {
				return err
			}
			fmt.Printf("%s %+v\n", d.Message().GetData(), *d.Message().Header)
			switch step {
			case "requeue":
				err = d.Requeue(ctx)
			case "discard":
				err = d.Discard(ctx, nil)
			default:
				err = d.Accept(ctx)
			}
			if err != nil {
				return err
			}
		}
	}
	if err := in.Close(ctx); err != nil {
		return err
	}
	return c.Close(ctx)
}
