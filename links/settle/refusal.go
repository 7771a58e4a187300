package settle

import (
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// The receivers of a shared subscription (a subscription to a topic whose receivers compete) or of a work queue (an address
// that retries failed messages) are called workers. A worker refuses a message by releasing it, or by modifying it without
// undeliverable-here, and the message is then offered to other workers. This file encodes and decodes the annotations with
// which a router reports refusals to the previous router: which workers have refused the message, and how many attempts it
// has had.

// A History counts the failed attempts of a message. It travels in the outcome, back to the router where the message
// entered the network.
type History struct {
	// Crashes counts the workers that were lost while this was their oldest message, and Deliveries how often workers have
	// seen it. Failures counts the rounds in which all workers have refused it.
	Crashes, Deliveries, Failures int
	Exhausted                     bool // the message has used up its attempts
	// Hangs says that each worker of the reporting router has let a job time out, and has given no outcome since.
	Hangs bool
}

// exhausted is added to the encoded number of deliveries to represent History.Exhausted.
const exhausted = 1000

// WithHistory adds h to a modified outcome.
func WithHistory(outcome messaging.DeliveryState, h History) messaging.DeliveryState {
	if h.Crashes > 0 {
		outcome = withNumber(outcome, keyCrashes, uint64(h.Crashes))
	}
	if h.Failures > 0 {
		outcome = withNumber(outcome, keyFailures, uint64(h.Failures))
	}
	if h.Hangs {
		outcome = withNumber(outcome, KeyHangs, 1)
	}
	if h.Exhausted {
		return withNumber(outcome, keyDeliveries, uint64(exhausted+h.Deliveries))
	}
	return withNumber(outcome, keyDeliveries, uint64(min(h.Deliveries, exhausted-1)))
}

// CutHistory undoes WithHistory. A modified outcome without a history counts as one delivery. A router sends
// none to a peer that it does not know to understand them.
func CutHistory(outcome messaging.DeliveryState) (rest messaging.DeliveryState, h History) {
	const limit = 1 << 20 // so that no sum overflows
	rest, crashes, _ := cutNumber(outcome, keyCrashes)
	rest, failures, _ := cutNumber(rest, keyFailures)
	rest, _, hangs := cutNumber(rest, KeyHangs)
	rest, deliveries, counted := cutNumber(rest, keyDeliveries)
	h = History{Crashes: int(min(crashes, limit)), Deliveries: int(min(deliveries, limit)), Failures: int(min(failures, limit))}
	h.Hangs = hangs
	switch {
	case !counted && outcome.Kind == messaging.StateModified:
		h.Deliveries = 1
	case h.Deliveries >= exhausted:
		h.Exhausted = true
		h.Deliveries = h.Deliveries - exhausted
	}
	return rest, h
}

// Values of Refusal.Workers that do not identify a set of workers.
const (
	SomeWorkers    = 0 // other workers at that router have not been offered the message
	unnamedWorkers = 1 // all workers of a router that has not identified them
)

// WithWorkers adds to a modified outcome the value that identifies the workers which have refused the message.
func WithWorkers(outcome messaging.DeliveryState, workers uint64) messaging.DeliveryState {
	return withNumber(outcome, keyWorkers, workers)
}

// A Partial describes a refusal by only some of a router's workers (SomeWorkers). It is empty if the router does not
// name the workers that it has missed.
type Partial struct {
	Refuser uint64 // identifies the first worker that refused the message
	Missed  string // the names of the workers that were not offered it, separated by spaces
}

// WithPartial adds p and SomeWorkers to a modified outcome.
func WithPartial(outcome messaging.DeliveryState, p Partial) messaging.DeliveryState {
	outcome = withNumber(WithWorkers(outcome, SomeWorkers), keyRefuser, p.Refuser)
	return withEntry(outcome, keyMissed, encoding.AppendBinary(nil, []byte(p.Missed)))
}

// partialOf reads the annotations of WithPartial. It ignores a list of names that is malformed or too long.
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
	Outcome messaging.DeliveryState // the worker's own outcome; it may alias the bytes of the parsed outcome
	Workers uint64                  // identifies the refusing workers; ParseRefusal sets it only with peerReturns
	Partial Partial                 // set if a router reports SomeWorkers
	History History                 // the attempts that this refusal stands for
	Failed  bool                    // the refusal raises the delivery-count
}

// ParseRefusal decodes an outcome, and reports whether it is a refusal. The argument peerReturns says that the outcome
// comes from a router for which released means that no receiver has had the message, and is therefore no refusal.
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
