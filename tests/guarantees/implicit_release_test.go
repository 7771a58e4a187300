package guarantees

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// Small messages follow a large one on its link to the interior router. If a plain receiver of an implicit topic releases
// them, the edge router must not take that for a return, and publish them again.
func TestReleaseBehindStreamIsNotPublishedAgain(t *testing.T) {
	bubble.StreamAll(t)
	p := path{name: "E-A", routers: []string{"E", "A"}, configure: withSmallBudgets}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: 300 * time.Millisecond}, func(r *run) {
		f := fixture{addressKind: addressKind{target: bulletin}}
		f.run = r
		plain := f.worker(f.far, bulletin, 100, 0)
		plain.decide = func() messaging.DeliveryState {
			if len(plain.received) > 100 { // ends a loop
				return messaging.Accepted
			}
			return messaging.Released
		}
		subscriber := f.worker(f.far, bulletin, 100, 0, asJMSSubscriber)
		subscriber.decide = func() messaging.DeliveryState { return messaging.Released }
		f.sleep(5 * time.Second)
		s := f.newSender()
		f.send(s, 1, 300<<10, traits{})
		f.send(s, 5, 100, traits{})
		f.sleep(20 * time.Second)
		const repeats = 5 * 9 // the subscriber has ten attempts at each message that is not streamed
		if len(plain.received) != 6 || len(subscriber.received) != 6+repeats {
			f.Errorf("the receiver got %d and the subscriber %d of 6 messages", len(plain.received), len(subscriber.received))
		}
		for _, m := range f.messages {
			if m.outcome != messaging.StateReleased {
				f.Errorf("%v is %v; want released", m, m.outcome)
			}
		}
	})
}
