package brokers

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

const billing = "address {\n prefix: events\n distribution: topic\n}\naddress {\n pattern: $share/billing/events/#\n}\n"

// A publisher sends numbered durable events without a pause, and never resends one.
type publisher struct {
	accepted atomic.Int64
	longest  atomic.Int64 // wait for an outcome, in nanoseconds
	stop     atomic.Bool
}

// run publishes in rounds of 50 events, until it is stopped or an event is not accepted.
func (p *publisher) run(ctx context.Context, out *goamqp.Sender) error {
	for !p.stop.Load() {
		began, first := time.Now(), int(p.accepted.Load())
		var receipts [50]goamqp.SendReceipt
		for i := range receipts {
			var err error
			if receipts[i], err = out.SendWithReceipt(ctx, durable(fmt.Sprint(first+i)), nil); err != nil {
				return err
			}
		}
		for _, receipt := range receipts {
			state, err := receipt.Wait(ctx)
			if _, ok := state.(*goamqp.StateAccepted); !ok {
				return fmt.Errorf("event %d has the outcome %#v: %w", p.accepted.Load(), state, err)
			}
			p.accepted.Add(1)
		}
		p.longest.Store(max(p.longest.Load(), int64(time.Since(began))))
	}
	return nil
}

// await waits until n more events have been accepted, and returns the longest wait since the last call.
func (p *publisher) await(t *testing.T, n int64, failed <-chan error) time.Duration {
	t.Helper()
	want := p.accepted.Load() + n
	if !harness.Eventually(2*harness.Patience, func() bool { return p.accepted.Load() >= want || len(failed) > 0 }) {
		t.Fatalf("the publisher waits after %d events", p.accepted.Load())
	}
	if len(failed) > 0 {
		t.Fatal(<-failed)
	}
	return time.Duration(p.longest.Swap(0)).Round(time.Millisecond)
}

// An auto-link is the worker of a declared subscription whose service never comes. The publisher goes on, and the broker stores
// every event, although it restarts while events are on their way.
func TestSubscription_BrokerStoresEveryEvent(t *testing.T) {
	r := sharedRabbit(t)
	for _, at := range places()[2:] {
		t.Run(at.name, func(t *testing.T) {
			queue := unique("/queues/billing")
			r.declare(t, queue, quorum)
			worker := fmt.Sprintf("autoLink {\n address: \"$share/billing/events/#\"\n direction: out\n connection: rabbit\n externalAddress: %s\n}\n", queue)
			out := dial(t, at.start(t, r.quietConnector()+billing+worker, billing).Addr(at.client)).sender("events/parcels")
			p, ended := new(publisher), make(chan error, 1)
			go func() { ended <- p.run(t.Context(), out) }()
			p.await(t, 100, ended) // by then the routers have found each other and the broker
			steady := p.await(t, 3000, ended)
			began := time.Now()
			r.stop()
			r.start()
			outage := time.Since(began).Round(time.Millisecond)
			disturbed := p.await(t, 3000, ended)
			p.stop.Store(true)
			must(t, <-ended)

			stored, seen := r.leftovers(t, queue), map[string]bool{}
			for _, m := range stored {
				seen[string(m.GetData())] = true
			}
			if want := int(p.accepted.Load()); len(seen) != want {
				t.Fatalf("the broker has %d of %d accepted events", len(seen), want)
			}
			if topic := stored[0].Annotations["x-opt-sluice.address"]; topic != "events/parcels" {
				t.Errorf("the event names the topic %v", topic)
			}
			t.Logf("%d events, %d duplicates; the longest wait was %v with the broker, and %v in its restart of %v",
				len(seen), len(stored)-len(seen), steady, disturbed, outage)
		})
	}
}
