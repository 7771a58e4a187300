package links

import (
	"hash/maphash"
	"iter"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A shared subscription keeps a message until a worker has dealt with it (KeepForRefusal). A worker refuses a
// message by releasing it, or by modifying it without undeliverable-here.
//
// The message is then offered to the workers that have not refused it. A round ends when all have. A router
// that has the message from another one gives it back then, and so refuses it for all of its workers. The
// first router pauses and begins the next round. It gives up when the same workers have refused it in maxRounds
// rounds in a row. A worker that leaves or joins makes them other workers, so restarts use nothing up.
//
// A message is also given up when maxCrashes workers have died with it as their oldest one, and after
// maxDeliveries in all, whatever has ended them.

const (
	maxRounds     = 5
	maxCrashes    = 10
	maxDeliveries = 1000

	// firstTimeout is how many sweeps a round waits for workers that have no credit. Each such wait doubles it.
	firstTimeout = 3
	maxDoublings = 5
)

// Message-annotations of modified outcomes, with a ulong. Older routers do not get them.
const (
	keyWorkers    = "x-opt-sluice.workers"    // identifies the workers that have refused the message
	keyCrashes    = "x-opt-sluice.crashes"    // how many have died with it
	keyDeliveries = "x-opt-sluice.deliveries" // how often workers have had it
)

// Values of keyWorkers that identify nobody.
const (
	someWorkers    = 0 // others at that router have not been offered the message
	unnamedWorkers = 1 // all of an older router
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
	history
}

// A history counts the attempts that have come to nothing. It goes back with the message to its first router.
type history struct{ crashes, deliveries uint64 }

// cutHistory returns a router's outcome without the annotations of withHistory, and what they say.
func cutHistory(outcome messaging.DeliveryState) (rest messaging.DeliveryState, h history) {
	rest, h.crashes, _ = cutNumber(outcome, keyCrashes)
	rest, h.deliveries, _ = cutNumber(rest, keyDeliveries)
	return rest, h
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

// Review brings the round up to date with the outlets that the message may go to, while it is in no lane.
// With sweep, it has waited for one more of those.
func (d *Delivery) Review(outlets iter.Seq[*Outlet], sweep bool) Round {
	t := d.attempts
	switch {
	case t == nil:
		return RoundNone
	case t.crashes >= maxCrashes, t.deliveries >= maxDeliveries:
		t.round, t.refusals = RoundFinal, nil
	case t.round == RoundPaused && sweep:
		t.nextRound()
	case t.round == RoundOpen:
		t.review(outlets, sweep, d.returns())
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
		sum, t.complete = sum+workers, t.complete && workers != someWorkers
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
		return modified(d.failures > 0, keyReleased)
	case d.returns() && !d.reportsAttempts():
		return t.outcome
	case !d.returns() && t.outcome.Kind == messaging.StateReleased && d.failures == 0:
		return d.Declined()
	case !d.returns() && t.outcome.Kind == messaging.StateReleased:
		return deliveryFailed
	case !d.returns():
		return t.outcome
	case !t.complete:
		return d.withHistory(withNumber(modified(d.failures > 0, keyReturned), keyWorkers, someWorkers))
	case t.outcome.Kind == messaging.StateReleased:
		return d.withHistory(withNumber(modified(d.failures > 0, keyReleased), keyWorkers, t.workers))
	}
	return d.withHistory(withNumber(t.outcome, keyWorkers, t.workers))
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
	if t.crashes > 0 {
		outcome = withNumber(outcome, keyCrashes, t.crashes)
	}
	return withNumber(outcome, keyDeliveries, t.deliveries)
}

func (d *Delivery) addHistory(h history) {
	if h != (history{}) {
		t := d.attempted()
		t.crashes += min(h.crashes, maxCrashes)
		t.deliveries += min(h.deliveries, maxDeliveries)
	}
}

// A workerRefusal is an outcome after which a message is offered to other workers.
type workerRefusal struct {
	outcome messaging.DeliveryState // as the worker has given it
	workers uint64
	history history
	failed  bool // it counts in the delivery-count
}

// keptForRefusal reports whether the address still looks for a worker that deals with the message.
func (c *Copy) keptForRefusal() bool { return c.keep == KeepForRefusal && c.told == 0 && !c.abandoned }

// refusalIn reports whether an outcome of the copy is a refusal.
func (c *Copy) refusalIn(outcome messaging.DeliveryState) (r workerRefusal, is bool) {
	switch outcome.Kind {
	case messaging.StateReleased:
		is = !c.returns()
	case messaging.StateModified:
		f, err := messaging.ParseModified(outcome)
		is, r.failed = err == nil && !f.UndeliverableHere, f.DeliveryFailed
	}
	if !is {
		return r, false
	}
	if !c.returns() {
		r.outcome, r.workers = outcome.Clone(), maphash.Comparable(workerSeed, c.outlet)
		r.history.deliveries = 1
		return r, true
	}
	outcome, r.history = cutHistory(outcome)
	r.history.deliveries = max(r.history.deliveries, 1) // an older router does not count
	if outcome, r.workers, is = cutNumber(outcome, keyWorkers); !is {
		r.workers, is = unnamedWorkers, says(&outcome, keyReleased)
	}
	if r.outcome = outcome.Clone(); says(&outcome, keyReleased) || says(&outcome, keyReturned) {
		r.outcome = messaging.Released
	}
	return r, is
}

// refused gives the messages of a disposition to their address again, if it is a refusal.
func (c *Copy) refused(p *transport.Disposition, outcome messaging.DeliveryState) bool {
	if outcome.Kind == messaging.StateAccepted || !c.keptForRefusal() || says(&outcome, keyRetired) {
		return false
	}
	r, is := c.refusalIn(outcome)
	if !is {
		return false
	}
	s, o := c.to, c.outlet
	if !p.Settled {
		s.Session().Dispose(amqp.RoleSender, p.ID, p.N, true, messaging.DeliveryState{})
	}
	c.part(p.ID, p.N, func(c *Copy) {
		s.count(c, r.outcome.Kind)
		for _, d := range c.takeBack(r.failed) {
			d.addHistory(r.history)
			d.attempted().refusedBy(o, &r)
			d.address.Retry(d, s.conn)
		}
	})
	return true
}

func (t *attempts) refusedBy(o *Outlet, r *workerRefusal) {
	if t.refusals == nil {
		t.refusals = make(map[*Outlet]uint64)
	}
	t.round, t.refusals[o], t.outcome = RoundOpen, r.workers, r.outcome
	if len(r.outcome.Raw) > maxKeptOutcome {
		t.outcome = messaging.Modified(r.failed, false, nil)
	}
}

// maxKeptOutcome bounds the bytes of a refusal that wait with its message, since nobody is charged for them.
const maxKeptOutcome = 1 << 10
