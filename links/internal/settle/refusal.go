package settle

import (
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// A History counts the attempts that have come to nothing. It goes back with the message to its first router.
type History struct {
	Crashes, Deliveries, Failures int
	Exhausted                     bool // the message has used up its attempts
}

// exhausted is added to the deliveries for History.Exhausted. Older routers give a message up at that count.
const exhausted = 1000

// WithHistory adds h to a modified outcome.
func WithHistory(outcome messaging.DeliveryState, h History) messaging.DeliveryState {
	if h.Crashes > 0 {
		outcome = withNumber(outcome, keyCrashes, uint64(h.Crashes))
	}
	if h.Failures > 0 {
		outcome = withNumber(outcome, keyFailures, uint64(h.Failures))
	}
	if h.Exhausted {
		return withNumber(outcome, keyDeliveries, uint64(exhausted+h.Deliveries))
	}
	return withNumber(outcome, keyDeliveries, uint64(min(h.Deliveries, exhausted-1)))
}

// CutHistory undoes WithHistory. A modified outcome without a history stands for one delivery, since older routers do
// not count.
func CutHistory(outcome messaging.DeliveryState) (rest messaging.DeliveryState, h History) {
	const most = 1 << 20 // so that no sum overflows
	rest, crashes, _ := cutNumber(outcome, keyCrashes)
	rest, failures, _ := cutNumber(rest, keyFailures)
	rest, deliveries, counted := cutNumber(rest, keyDeliveries)
	h = History{Crashes: int(min(crashes, most)), Deliveries: int(min(deliveries, most)), Failures: int(min(failures, most))}
	switch {
	case !counted && outcome.Kind == messaging.StateModified:
		h.Deliveries = 1
	case h.Deliveries >= exhausted:
		h.Exhausted, h.Deliveries = true, h.Deliveries-exhausted
	}
	return rest, h
}

// Values of Refusal.Workers that identify nobody.
const (
	SomeWorkers    = 0 // others at that router have not been offered the message
	unnamedWorkers = 1 // all of an older router
)

// WithWorkers adds to a modified outcome which workers have refused the message.
func WithWorkers(outcome messaging.DeliveryState, workers uint64) messaging.DeliveryState {
	return withNumber(outcome, keyWorkers, workers)
}

// A Partial describes a refusal by SomeWorkers. That of an older router is empty.
type Partial struct {
	Refuser uint64 // identifies the first of them
	Missed  string // the names of the others, separated by spaces
}

// WithPartial adds p and SomeWorkers to a modified outcome.
func WithPartial(outcome messaging.DeliveryState, p Partial) messaging.DeliveryState {
	outcome = withNumber(WithWorkers(outcome, SomeWorkers), keyRefuser, p.Refuser)
	return withEntry(outcome, keyMissed, encoding.AppendBinary(nil, []byte(p.Missed)))
}

func partialOf(outcome messaging.DeliveryState) (p Partial) {
	const maxBytes = 1 << 10
	_, p.Refuser, _ = cutNumber(outcome, keyRefuser)
	_, value := cutEntry(outcome, keyMissed)
	dec := encoding.NewDecoder(value)
	if names, err := dec.Binary(); err == nil && len(names) <= maxBytes {
		p.Missed = string(names)
	}
	return p
}

// WithoutAttempts undoes both WithWorkers and WithHistory.
func WithoutAttempts(outcome messaging.DeliveryState) messaging.DeliveryState {
	outcome, _ = cutEntry(outcome, keyWorkers)
	outcome, _ = CutHistory(outcome)
	return outcome
}

// A Refusal is an outcome after which a shared subscription offers a message to other workers.
type Refusal struct {
	Outcome messaging.DeliveryState // as the worker has given it; borrowed
	Workers uint64                  // set only if a router reports the refusal
	Partial Partial
	History History
	Failed  bool // it raises the delivery-count
}

// ParseRefusal reports whether an outcome is a refusal. For peerReturns, see Outgoing.
func ParseRefusal(outcome messaging.DeliveryState, peerReturns bool) (r Refusal, ok bool) {
	r = Refusal{Outcome: outcome, History: History{Deliveries: 1}}
	if outcome.Kind != messaging.StateModified {
		return r, outcome.Kind == messaging.StateReleased && !peerReturns
	}
	f, err := messaging.ParseModified(outcome)
	if err != nil || f.UndeliverableHere || Has(&outcome, KeyRetired) {
		return r, false
	}
	r.Failed = f.DeliveryFailed
	if !peerReturns {
		return r, true
	}
	r.Outcome, r.History = CutHistory(outcome)
	r.Outcome, r.Workers, ok = cutNumber(r.Outcome, keyWorkers)
	if !ok {
		r.Workers, ok = unnamedWorkers, Has(&r.Outcome, KeyReleased)
	}
	if r.Workers == SomeWorkers {
		r.Partial = partialOf(r.Outcome)
	}
	if Has(&r.Outcome, KeyReleased) || Has(&r.Outcome, KeyReturned) {
		r.Outcome = messaging.Released
	}
	return r, ok
}
