package messagecmd

import (
	"context"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp/messaging"
	"sluice/cmd/internal/client"
)

// An expiredState is the outcome modified with undeliverable-here, for a message whose time has run out. A router returns an
// expired message in that way, and so does a receiver that refuses one, so only the sender's own times tell them apart.
type expiredState struct{ *goamqp.StateModified }

// expiryOf returns the earliest time at which a router lets m expire if it is sent now, or the zero time for never.
func expiryOf(m *goamqp.Message, now time.Time) time.Time {
	if m.Header != nil && m.Header.TTL > 0 {
		return now.Add(m.Header.TTL)
	}
	p := m.Properties
	if p == nil || p.AbsoluteExpiryTime == nil || p.AbsoluteExpiryTime.UnixMilli() == 0 {
		return time.Time{}
	}
	expiry := messaging.Expiry{At: p.AbsoluteExpiryTime.UnixMilli()}
	if p.CreationTime != nil {
		expiry.Created = p.CreationTime.UnixMilli()
	}
	return time.UnixMilli(now.UnixMilli() + expiry.Lifetime(now.UnixMilli()))
}

// awaitOutcome waits for the outcome of a message that expires at the result of expiryOf.
func awaitOutcome(ctx context.Context, r *goamqp.SendReceipt, expiry time.Time) (goamqp.DeliveryState, error) {
	state, err := client.Outcome(ctx, r)
	if o, is := state.(*goamqp.StateModified); is && o.UndeliverableHere && !expiry.IsZero() && !time.Now().Before(expiry) {
		return expiredState{o}, err
	}
	return state, err
}
