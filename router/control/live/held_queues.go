package live

import (
	"maps"
	"time"

	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
)

// This file finds the queues whose backlog holds this router's senders back. Such a backlog is a problem even while it shrinks, because
// the senders will refill it. Everything here uses the figures of a scan, and is guarded by State.looking.

// A heldQueue tracks a queue for as long as the scans find a sender held back by it.
type heldQueue struct {
	throughput

	sender   *Connection // the one with the most messages
	inFlight int64
	seen     time.Time // the last scan that found a sender held back
	wasLong  bool      // its backlog has needed longer than StuckAfter, when it had lasted that long
}

// lasts reports whether senders have been held back for the duration age. The queue q may be nil.
func (q *heldQueue) lasts(age time.Duration) bool { return q != nil && q.seen.Sub(q.began) >= age }

// sampleHeldQueues updates State.heldQueues after a scan.
func (st *State) sampleHeldQueues(senders map[senderID]*senderSample, now time.Time) {
	sums := make(map[string]senderSample)
	for _, s := range senders {
		key := s.heaviest.key()
		sum := sums[key]
		if sum.heaviest == nil || s.heaviest.load.inFlight > sum.heaviest.load.inFlight {
			sum.heaviest = s.heaviest
		}
		sum.inFlight += s.inFlight
		sum.progress += s.progress
		sum.held = sum.held || (s.held && (s.queued || s.heaviest.tally.Away))
		sums[key] = sum
	}
	before := st.heldQueues
	st.heldQueues = make(map[string]*heldQueue)
	for key, sum := range sums {
		q := before[key]
		switch {
		case q != nil && (sum.progress == 0 || !q.wasStuck(now, time.Duration(st.stuck.age.Load()))):
			q.add(sum.progress, now)
		case sum.held && st.hasWorkers(key):
			q = &heldQueue{throughput: throughput{began: now, sampled: now}}
		default:
			continue
		}
		if sum.held {
			q.sender, q.inFlight, q.seen = sum.heaviest.conn, sum.inFlight, now
		}
		st.heldQueues[key] = q
	}
	maps.DeleteFunc(st.heldQueues, func(_ string, q *heldQueue) bool { return now.Sub(q.seen) > maxLull })
}

// hasWorkers reports whether the receivers of an address compete for its messages, and are neither brokers nor requesters.
func (st *State) hasWorkers(key string) bool {
	a := st.addressOf(key)
	if a == nil || !isQueue(a) || a.Publishes() || publicName(key) == "" {
		return false
	}
	t := a.Control().Treatment()
	return t.Ingress == t.Egress
}

// addHeldQueues adds the queues whose slow workers are at other routers to the snapshot. It leaves out a backlog that has always been finished
// within StuckAfter, which is refilled often enough for the workers' router to notice. A longer one stays a problem while the sender's
// credit window contracts, which that router takes for a shrinking backlog.
func (v *survey) addHeldQueues() {
	const minFinished = 2
	hasSlowWorker := make(map[*forward.Address]bool) // at this router, which then reports that worker
	for _, p := range v.paces {
		hasSlowWorker[p.address] = true
	}
	for key, q := range v.heldQueues {
		a := v.addressOf(key)
		if a == nil || v.s.StuckAfter == 0 || q.sender.scanned != v.seen.scans {
			continue
		}
		age := max(v.s.StuckAfter, jobTime(a))
		q.wasLong = q.wasLong || (q.lasts(age) && float64(q.inFlight) >= q.rate()*age.Seconds())
		if q.wasLong && q.progresses(minFinished, v.s.Now) && !hasSlowWorker[a] {
			v.s.HeldQueues = append(v.s.HeldQueues, problems.HeldQueue{Key: key, Sender: v.peer(q.sender), Since: q.began, Rate: q.rate(), InFlight: int(q.inFlight)})
		}
	}
}
