package guarantees

import (
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A subscription that is full when its worker closes the link ends at once at that router. The other routers must still learn that it
// is closed, or their publishers would wait for keepSubscriptionSeconds, and then hear rejected.
func TestClosed_FullAtTheWorkersRouter(t *testing.T) {
	const high = 20
	lowMarks := func(o *bubble.Options) {
		i := slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.Prefix == events })
		o.Addresses[i].WaitingHighCount, o.Addresses[i].WaitingLowCount = high, high/2
	}
	onRouterPaths(t, lowMarks, func(r *run) {
		w := r.member(r.far, exclusiveRow.attach(), 1)
		w.become(stopped)
		r.readySender(r.far, event).send(3 * high)
		r.sleep(time.Second)
		w.close()
		r.sleep(5 * time.Second)
		s := r.readySender(r.near, event)
		s.send(3)
		r.sleep(promptly)
		for _, msg := range r.messages {
			if msg.sender == s && msg.outcome != messaging.StateAccepted {
				r.Errorf("%v has the outcome %v, want accepted", msg, msg.outcome)
			}
		}
	})
}
