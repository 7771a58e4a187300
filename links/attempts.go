package links

import (
	"hash/maphash"
	"iter"

	"sluice/amqp/messaging"
	"sluice/links/internal/settle"
)

// A shared subscription or work queue keeps a message until a worker has dealt with it (KeepForRefusal). A worker
// refuses a message by releasing it, or by modifying it without undeliverable-here.
//
// The message is then offered to the workers that have not refused it. A round ends when all have. A router
// that has the message from another one gives it back then, and so refuses it for all of its workers. The
// first router pauses and begins the next round. It gives up when the same workers have refused it in maxRounds
// rounds in a row. A worker that leaves or joins makes them other workers, so restarts use nothing up.
//
// A message is also given up when maxCrashes workers have died with it as their oldest one, and after
// maxDeliveries in all, whatever has ended them. These two limits also apply to KeepForLoss.

const (
	maxRounds     = 5
	maxCrashes    = 10
	maxDeliveries = 1000
	// maxJobRounds ends a job whose workers keep changing, as a polling consumer does with each poll.
	maxJobRounds = 20

	// firstTimeout is how many sweeps a round waits for workers that have no credit. Each such wait doubles it.
	firstTimeout = 3
	maxDoublings = 5
)

var workerSeed = maphash.MakeSeed()

// A Round says how far a message has got with the workers of a shared subscription.
//
//	state       event                                        next state
//	RoundNone   a worker refuses it                          RoundOpen
//	RoundOpen   all have refused it, at its first router     RoundPaused, or RoundFinal after maxRounds
//	RoundOpen   all have refused it, at another router       RoundFinal
//	RoundOpen   the others take too long                     RoundNone, or RoundFinal at another router
//	RoundPaused a sweep                                      RoundNone
//	any         maxCrashes workers have died with it         RoundFinal
//	any         workers have had it maxDeliveries times      RoundFinal
type Round uint8

const (
	// RoundNone lets the message go to any worker.
	RoundNone Round = iota
	// RoundOpen lets it go to those that have not refused it.
	RoundOpen
	// RoundPaused has it wait for the next sweep.
	RoundPaused
	// RoundFinal has the address drop it, with Delivery.Returning as its outcome.
	RoundFinal
)

// attempts is what a message has been through. It belongs to whoever alone has the delivery.
type attempts struct {
	round    Round
	refusals map[*Outlet]uint64      // in this round, with the workers behind each
	outcome  messaging.DeliveryState // of the last one
	workers  uint64                  // that have refused it in the last complete round
	rounds   int                     // in a row, with those
	complete bool                    // this round is
	sweeps   int                     // that it has waited for in this round
	timeouts int                     // rounds that have ended by waiting
	settle.History
}

func (d *Delivery) attempted() *attempts {
	if d.attempts == nil {
		d.attempts = new(attempts)
	}
	return d.attempts
}

// Round is the state of the message at a shared subscription.
func (d *Delivery) Round() Round {
	if d.attempts == nil {
		return RoundNone
	}
	return d.attempts.round
}

// RefusedBy reports whether the workers behind o have refused the message in this round.
func (d *Delivery) RefusedBy(o *Outlet) bool {
	if d.attempts == nil {
		return false
	}
	_, refused := d.attempts.refusals[o]
	return refused
}

// Review brings the round up to date with the outlets that the message may go to, while it is in no queue.
// With sweep, it has waited for one more of those.
func (d *Delivery) Review(outlets iter.Seq[*Outlet], sweep bool) Round {
	t := d.attempts
	switch {
	case t == nil:
		return RoundNone
	case t.Crashes >= maxCrashes, t.Deliveries >= maxDeliveries:
		t.round, t.refusals = RoundFinal, nil
	case t.round == RoundPaused && sweep:
		t.nextRound()
	case t.round == RoundOpen:
		t.review(outlets, sweep, d.returns() && d.job != orderedJob)
		switch {
		case t.round == RoundFinal && d.job == orderedJob:
			t.Deliveries = maxDeliveries // so that earlier routers give up too
		case t.round == RoundPaused && d.job != notJob:
			t.Deliveries += maxDeliveries / maxJobRounds
		}
	}
	return t.round
}

func (t *attempts) review(outlets iter.Seq[*Outlet], sweep, returns bool) {
	present, untried := make(map[*Outlet]uint64, len(t.refusals)), false
	for o := range outlets {
		if workers, refused := t.refusals[o]; refused {
			present[o] = workers
		} else {
			untried = true
		}
	}
	if t.refusals = present; sweep {
		t.sweeps++
	}
	switch {
	case len(present) == 0: // they have left
		t.nextRound()
	case !untried:
		t.endRound(returns)
	case t.sweeps < firstTimeout<<t.timeouts:
	case returns:
		t.round = RoundFinal
	default:
		t.timeouts = min(t.timeouts+1, maxDoublings)
		t.nextRound()
	}
}

// endRound is for a message that has been refused behind all outlets.
func (t *attempts) endRound(returns bool) {
	var sum uint64
	t.complete = true
	for _, workers := range t.refusals {
		sum, t.complete = sum+workers, t.complete && workers != settle.SomeWorkers
	}
	if t.complete && sum != t.workers {
		t.workers, t.rounds = sum, 0
	}
	if t.complete {
		t.rounds++
	}
	if t.round = RoundPaused; returns || t.rounds >= maxRounds {
		t.round = RoundFinal
	}
}

func (t *attempts) nextRound() {
	t.round, t.refusals, t.complete, t.sweeps = RoundNone, nil, false, 0
}

// Returning is the outcome of a message that its address gives back or gives up, although it has receivers.
func (d *Delivery) Returning() messaging.DeliveryState {
	t := d.attempts
	switch {
	case t == nil || len(t.refusals) == 0:
		return d.Undelivered()
	case d.returns() && !d.reportsAttempts() && t.outcome.Kind == messaging.StateReleased:
		return settle.Modified(d.failures > 0, settle.KeyReleased)
	case d.returns() && !d.reportsAttempts():
		return t.outcome
	case !d.returns() && t.outcome.Kind == messaging.StateReleased && d.failures == 0:
		return d.Declined()
	case !d.returns() && t.outcome.Kind == messaging.StateReleased:
		return settle.Failed
	case !d.returns():
		return t.outcome
	case !t.complete:
		return d.withHistory(settle.WithWorkers(settle.Modified(d.failures > 0, settle.KeyReturned), settle.SomeWorkers))
	case t.outcome.Kind == messaging.StateReleased:
		return d.withHistory(settle.WithWorkers(settle.Modified(d.failures > 0, settle.KeyReleased), t.workers))
	}
	return d.withHistory(settle.WithWorkers(t.outcome, t.workers))
}

// MarkRedeliverable notes that the router which has sent the message by name has Hop.Redelivers. It is called
// before the message is forwarded.
func (d *Delivery) MarkRedeliverable() { d.keptThere = true }

// reportsAttempts reports whether the previous router knows the annotations. An older one would pass them on
// to the sender.
func (d *Delivery) reportsAttempts() bool { return d.keptThere || d.from.peer.Redelivers }

// withHistory adds that to a modified outcome for the previous router.
func (d *Delivery) withHistory(outcome messaging.DeliveryState) messaging.DeliveryState {
	t := d.attempts
	if t == nil || !d.reportsAttempts() {
		return outcome
	}
	return settle.WithHistory(outcome, t.History)
}

func (d *Delivery) addHistory(h settle.History) {
	if h != (settle.History{}) {
		t := d.attempted()
		t.Crashes += min(h.Crashes, maxCrashes)
		t.Deliveries += min(h.Deliveries, maxDeliveries)
	}
}

// retryOthers gives the messages of a copy that a worker has refused to their address again.
func (c *Copy) retryOthers(outcome messaging.DeliveryState) {
	s, o := c.to, c.outlet
	r, _ := settle.ParseRefusal(outcome, c.returns())
	defer o.beginReturn().endReturn()
	r.Outcome = r.Outcome.Clone()
	if !c.returns() {
		r.Workers = maphash.Comparable(workerSeed, o)
	}
	if c.d.job == orderedJob && !s.peer.Router && !s.gone {
		defer s.giveBackUnsent() // Proton writes new credit before the outcome, so the next job may be bound already
	}
	s.count(c, r.Outcome.Kind)
	for _, d := range c.takeBack(r.Failed) {
		d.addHistory(r.History)
		d.attempted().refusedBy(o, &r)
		d.address.Retry(d, s.conn)
	}
}

func (t *attempts) refusedBy(o *Outlet, r *settle.Refusal) {
	if t.refusals == nil {
		t.refusals = make(map[*Outlet]uint64)
	}
	t.round, t.refusals[o], t.outcome = RoundOpen, r.Workers, r.Outcome
	if len(r.Outcome.Raw) > maxKeptOutcome {
		t.outcome = messaging.Modified(r.Failed, false, nil)
	}
}

// maxKeptOutcome bounds the bytes of a refusal that wait with its message, since nobody is charged for them.
const maxKeptOutcome = 1 << 10
