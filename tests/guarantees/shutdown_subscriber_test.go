package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A subscriber of a stopping router stays connected for a second, because a producer there ignores the drain. It must go on
// receiving until it is disconnected, since after a crash it would have moved to another router at once.
func TestShutdown_SubscriberReceivesUntilItIsDisconnected(t *testing.T) {
	const every = 10 * time.Millisecond
	for _, line := range []string{"A-B", "E-A"} {
		for _, source := range []string{topic, event, events + "/#", "$share/a/" + event} {
			for _, jobTime := range []time.Duration{0, 8 * time.Millisecond} {
				t.Run(fmt.Sprint(line, "/", source, "/", jobTime), func(t *testing.T) {
					c := queueLine(line)
					queues := c.path.configure
					c.path.configure = func(o *bubble.Options) {
						queues(o)
						o.Addresses = append(o.Addresses, config.Address{Prefix: events, Distribution: config.Topic})
					}
					executeWithoutLedger(t, c, func(r *run) {
						target := event
						if source == topic {
							target = topic
						}
						subscriber := r.worker(r.near, source, 100, jobTime)
						r.worker(r.far, queued, 100, 0)
						r.sleep(propagation)
						publisher := r.readySender(r.far, target)
						producer := r.readySender(r.near, queued)
						producer.answersDrain = func() bool { return false }
						r.unlocked(r.near.router.Stop)
						began := time.Now()
						published := 0
						for ; !subscriber.ended && time.Since(began) < 5*time.Second; published++ {
							publisher.send(1)
							if producer.open() {
								producer.send(1)
							}
							r.sleep(every)
						}
						if stayed := time.Since(began); stayed < 500*time.Millisecond || stayed > 2*time.Second {
							r.Errorf("the subscriber has stayed for %v", stayed)
						}
						if missed := published - len(subscriber.received); missed > 3 {
							r.Errorf("the subscriber has missed %d of %d messages while it was connected", missed, published)
						}
						r.unlocked(r.near.router.Ended)
					})
				})
			}
		}
	}
}
