package guarantees

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// lastResort is the dead-letter address of the address dead in a chainedLine.
const lastResort = "last-resort"

// lineWith is queueLine with further changes to the options.
func lineWith(line string, change func(*bubble.Options)) cell {
	c := queueLine(line)
	queues := c.path.configure
	c.path.configure = func(o *bubble.Options) {
		queues(o)
		change(o)
	}
	return c
}

func chainedLine(line string) cell {
	return lineWith(line, func(o *bubble.Options) {
		for i := range o.Addresses {
			if a := &o.Addresses[i]; a.Prefix == dead {
				a.DeadLetterAddress = lastResort
			}
		}
		o.Addresses = append(o.Addresses, config.Address{Prefix: lastResort, WorkQueue: true})
	})
}

func rejectsAll() messaging.DeliveryState { return badInput }

// A dead letter moves on along the chain only if its address has no reader. Meanwhile a hung worker has its jobs recalled.
func TestShutdown_ChainedDeadLettersArriveOnce(t *testing.T) {
	for name, c := range map[string]struct {
		prefetch      int // of the first reader; 0 for no reader
		jobTime       time.Duration
		first, second int // dead letters for each reader
	}{
		"holding reader": {100, time.Hour, 10, 0},
		"slow reader":    {1, 300 * time.Millisecond, 10, 0},
		"no reader":      {0, 0, 0, 10},
	} {
		for _, line := range []string{"A", "A-E"} {
			t.Run(name+"/"+line, func(t *testing.T) {
				executeWithoutLedger(t, chainedLine(line), func(r *run) {
					first, second := new(worker), r.worker(r.far, lastResort, 100, 0)
					if c.prefetch > 0 {
						first = r.worker(r.far, dead, c.prefetch, c.jobTime)
					}
					r.worker(r.far, queued, 10, 0).decide = rejectsAll
					r.worker(r.far, retried, 10, time.Hour)
					r.sleep(propagation)
					r.sendAndLeave(retried, retried, 2)
					r.sendAndLeave(queued, queued, 8)
					r.timeShutdown(r.near.router)
					if len(first.received) != c.first || len(second.received) != c.second {
						r.Errorf("the readers have %d and %d dead letters, want %d and %d", len(first.received), len(second.received), c.first, c.second)
					}
				})
			})
		}
	}
}

// A sender that still waits for its outcomes sends the jobs again, so they would run twice if they became dead letters too.
func TestShutdown_JobsOfAWaitingSenderAreNoDeadLetters(t *testing.T) {
	for _, prefetch := range []int{0, 100} { // the jobs are queued, or held
		executeWithoutLedger(t, queueLine("A"), func(r *run) {
			reader := r.worker(r.far, dead, 100, 0)
			r.worker(r.far, retried, prefetch, time.Hour)
			r.sleep(propagation)
			waiting := r.readySender(r.near, retried)
			waiting.send(5)
			r.sendAndLeave(retried, retried, 3)
			r.timeShutdown(r.near.router)
			if theirs := waiting.share(reader.received); len(reader.received) != 3 || theirs != 0 {
				r.Errorf("prefetch %d: %d of %d dead letters are the waiting sender's, want 0 of 3", prefetch, theirs, len(reader.received))
			}
			for _, m := range r.messages {
				if m.sender == waiting && m.hasOutcome && m.outcome == messaging.StateAccepted {
					r.Errorf("%v is accepted", m)
				}
			}
		})
	}
}

// Only one of two queues has a reader of dead letters. The worker of the other needs almost the whole shutdown for its job.
func TestShutdown_RecallLeavesOtherQueuesAlone(t *testing.T) {
	line := lineWith("A", func(o *bubble.Options) {
		o.Addresses = append(o.Addresses, config.Address{Prefix: "unread", WorkQueue: true, DeadLetterAddress: tasks})
	})
	for _, other := range []string{tasks, "unread"} {
		executeWithoutLedger(t, line, func(r *run) {
			reader := r.worker(r.far, dead, 100, 0)
			r.worker(r.far, queued, 10, time.Hour)
			busy := r.worker(r.far, other, 1, 8500*time.Millisecond)
			r.sleep(propagation)
			r.sendAndLeave(queued, queued, 3)
			r.sendAndLeave(other, other, 1)
			r.timeShutdown(r.near.router)
			if len(reader.received) != 3 || len(busy.received) != 1 {
				r.Errorf("there are %d of 3 dead letters, and the worker of %s got its job %d times", len(reader.received), other, len(busy.received))
			}
			r.wantAllDone()
			r.wantLogged(r.near.router, 0, "at shutdown")
		})
	}
}
