package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

const sharedEvents = "$share/a/" + event

func lineWithEvents(line string) cell {
	c := queueLine(line)
	queues := c.path.configure
	c.path.configure = func(o *bubble.Options) {
		queues(o)
		o.Addresses = append(o.Addresses, config.Address{Prefix: events, Distribution: config.Topic})
	}
	return c
}

// A subscriber of a stopping router stays connected for a second, because a producer there ignores the drain. It must go on
// receiving until it is disconnected, since after a crash it would have moved to another router at once.
func TestShutdown_SubscriberReceivesUntilItIsDisconnected(t *testing.T) {
	const every = 10 * time.Millisecond
	for _, line := range []string{"A-B", "E-A"} {
		for _, source := range []string{topic, event, events + "/#", sharedEvents} {
			if line == "E-A" && source == sharedEvents { // an edge router leaves that to the workers elsewhere
				continue
			}
			for _, jobTime := range []time.Duration{0, 8 * time.Millisecond} {
				t.Run(fmt.Sprint(line, "/", source, "/", jobTime), func(t *testing.T) {
					executeWithoutLedger(t, lineWithEvents(line), func(r *run) {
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

// The client sends a job for each message that it receives, and ignores the drain.
func TestShutdown_RelayIsNotFed(t *testing.T) {
	for _, line := range []string{"A-B", "E-A"} {
		t.Run(line, func(t *testing.T) {
			executeWithoutLedger(t, lineWithEvents(line), func(r *run) {
				w := r.worker(r.far, tasks, 100, 0)
				out := r.readySender(r.near, tasks)
				out.answersDrain = func() bool { return false }
				in := r.workerOn(out.session.attach(amqptest.Receiving("in", 1, event)), 100, 0)
				r.sleep(propagation)
				publisher := r.readySender(r.far, event)
				began := time.Now()
				for i := 0; !in.ended; i++ {
					if i == 5 {
						r.unlocked(r.near.router.Stop)
					}
					publisher.send(1)
					r.sleep(50 * time.Millisecond)
					out.send(len(in.received) - out.sent)
					r.sleep(50 * time.Millisecond)
				}
				r.unlocked(r.near.router.Ended)
				if took := time.Since(began); took > 2*time.Second || len(w.received) != len(in.received) {
					r.Errorf("after %v, %d of %d messages have been relayed", took, len(w.received), len(in.received))
				}
			})
		})
	}
}

func TestShutdown_SharedSubscriptionMovesAtOnce(t *testing.T) {
	for _, line := range []string{"A-B", "E-A"} {
		t.Run(line, func(t *testing.T) {
			executeWithoutLedger(t, lineWithEvents(line), func(r *run) {
				r.worker(r.near, sharedEvents, 500, time.Second)
				other := r.worker(r.far, sharedEvents, 10, 0)
				r.sleep(propagation)
				publisher := r.readySender(r.far, event)
				r.unlocked(r.near.router.Stop)
				r.sleep(60 * time.Millisecond)
				publisher.send(200)
				r.awaitReceived(time.Second, 200, other)
				r.unlocked(r.near.router.Ended)
			})
		})
	}
}
