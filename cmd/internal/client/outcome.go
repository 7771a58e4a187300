package client

import (
	"context"

	goamqp "github.com/Azure/go-amqp"
)

// outcomeTries is the maximum number of times that Outcome calls Wait. It makes the chance of missing an outcome less than
// one in 10^11.
const outcomeTries = 64

// Outcome waits for the outcome of a message. It returns an outcome that has already arrived even if the link or ctx has
// ended since. In that case SendReceipt.Wait chooses at random between the outcome and the error, and go-amqp has no other
// way to get the outcome, so Outcome calls Wait repeatedly.
func Outcome(ctx context.Context, receipt *goamqp.SendReceipt) (state goamqp.DeliveryState, err error) {
	for range outcomeTries {
		if state, err = receipt.Wait(ctx); err == nil {
			break
		}
	}
	return state, err
}
