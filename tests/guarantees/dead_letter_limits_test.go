package guarantees

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/address/deadletter"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestDeadLetters_Limits(t *testing.T) {
	q := config.Address{DeadLetterAddress: dead}
	runQueueScenarios(t, map[string]queueScenario{
		"TooLarge":  {jobIsTooLargeForItsWorker, q},
		"LongError": {longErrorIsShortened, q},
	})
}

func jobIsTooLargeForItsWorker(f *fixture) {
	reader := f.worker(f.far, dead, 10, 0)
	a := amqptest.Receiving("small worker", 0, f.source)
	a.MaxMessageSize = 1000
	w := f.workerOn(f.attach(f.far, a), 10, 0)
	f.sleep(propagation)
	s := f.newSender()
	large, fitting := f.send(s, 2, 2000, traits{}), f.send(s, 2, 100, traits{})
	f.sleep(5 * time.Second)
	f.wantReceived(reader, large)
	f.wantReceived(w, fitting)
	f.wantDoneOnce(large)
	f.wantDropped(0)
}

// A stack trace in a worker's error is neither kept nor passed on whole.
func longErrorIsShortened(f *fixture) {
	f.failingWorker(f.far, 1, messaging.Rejected(amqp.Errorf("app:crash", "it broke%s", strings.Repeat(" at line 1", 800))), everyJob)
	reader := f.worker(f.far, dead, 10, 0)
	var letter string
	reader.onBytes = func(d delivery, payload []byte) {
		letter, d.message = string(payload), f.identify(payload)
		reader.onDelivery(d)
	}
	f.sleep(propagation)
	job := f.send(f.newSender(), 1, 100, traits{})
	f.awaitReceived(timeout, 1, reader)
	f.sleep(propagation)
	f.wantDoneOnce(job)
	if !strings.Contains(letter, "app:crash: it broke at line 1") || len(letter) > 2000 {
		f.Errorf("the dead letter has %d bytes: %.500q", len(letter), letter)
	}
}

// Every reader rejects the job, which goes along the longest chain once. Its sender then hears the last reader.
func TestDeadLetters_LongestChain(t *testing.T) {
	name := func(i int) string { return fmt.Sprint("chain", i) }
	line := lineWith("A", func(o *bubble.Options) {
		for i := range deadletter.MaxChain {
			o.Addresses = append(o.Addresses, config.Address{Prefix: name(i), WorkQueue: true, DeadLetterAddress: name(i + 1)})
		}
		o.Addresses = append(o.Addresses, config.Address{Prefix: name(deadletter.MaxChain), WorkQueue: true})
	})
	executeWithoutLedger(t, line, func(r *run) {
		for i := range deadletter.MaxChain + 1 {
			r.worker(r.far, name(i), 1, 0).decide = rejectsAll
		}
		r.readySender(r.near, name(0)).send(1)
		r.sleep(5 * time.Second)
		if m := r.messages[0]; m.outcome != messaging.StateRejected || len(m.receivers) != len(r.workers) {
			r.Errorf("the job is %v after %d of %d readers", m.outcome, len(m.receivers), len(r.workers))
		}
	})
}
