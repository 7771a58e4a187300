package messagecmd

import (
	"cmp"
	"context"
	"sync"
	"time"

	goamqp "github.com/Azure/go-amqp"
)

// outstanding are the messages that have been sent and have no outcome yet. Their
// outcomes come in any order.
type outstanding struct {
	room    chan struct{} // a slot for each of them
	waiting sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	left     map[int]time.Time
	latency  histogram
	outcomes map[string]uint64
	refused  int    // the first message that was not accepted
	refusal  string // why; empty if there is none
	failure  error  // why there is no outcome of others
}

// newOutstanding returns room for so many messages.
func newOutstanding(window int) *outstanding {
	return &outstanding{room: make(chan struct{}, window), left: make(map[int]time.Time), outcomes: make(map[string]uint64)}
}

// acquire waits until there is room for another message.
func (o *outstanding) acquire(ctx context.Context) error {
	select {
	case o.room <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// add takes a message that has left, with the number n. Wait returns its outcome, and
// settled is called when there is one.
func (o *outstanding) add(n int, wait func() (goamqp.DeliveryState, error), settled func()) {
	at := time.Now()
	o.mu.Lock()
	o.left[n] = at
	o.mu.Unlock()
	o.waiting.Go(func() {
		state, err := wait()
		o.end(n, time.Since(at), state, err)
		if err == nil {
			settled()
		}
		<-o.room
	})
}

func (o *outstanding) end(n int, latency time.Duration, state goamqp.DeliveryState, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.left, n)
	if err != nil {
		o.outcomes[outcomeUnknown]++
		o.failure = cmp.Or(o.failure, err)
		return
	}
	o.latency.add(latency)
	name, why := outcomeOf(state)
	o.outcomes[name]++
	if name != outcomeAccepted && (o.refusal == "" || n < o.refused) {
		o.refused = n
		o.refusal = why
	}
}

// oldest returns how many messages there are, and when the first of them left.
func (o *outstanding) oldest() (n int, at time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range o.left {
		if at.IsZero() || t.Before(at) {
			at = t
		}
	}
	return len(o.left), at
}
