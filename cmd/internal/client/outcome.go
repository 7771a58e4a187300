package client

import (
	"context"

	goamqp "github.com/Azure/go-amqp"
)

// outcomeTries makes the chance of missing an outcome less than one in 10^11.
const outcomeTries = 64

// Outcome waits for the outcome of a message. One that has arrived counts even if the link or ctx has ended since.
// SendReceipt.Wait then chooses at random between outcome and error, and go-amqp has no other way to ask.
func Outcome(ctx context.Context, receipt *goamqp.SendReceipt) (state goamqp.DeliveryState, err error) {
	for range outcomeTries {
		if state, err = receipt.Wait(ctx); err == nil {
			break
		}
	}
	return state, err
}
