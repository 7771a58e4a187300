package settle

import "sluice/amqp/messaging"

// A History counts the attempts that have come to nothing. It goes back with the message to its first router.
type History struct{ Crashes, Deliveries uint64 }

// WithHistory adds h to a modified outcome.
func WithHistory(outcome messaging.DeliveryState, h History) messaging.DeliveryState {
	if h.Crashes > 0 {
		outcome = withNumber(outcome, keyCrashes, h.Crashes)
	}
	return withNumber(outcome, keyDeliveries, h.Deliveries)
}

// CutHistory undoes WithHistory.
func CutHistory(outcome messaging.DeliveryState) (rest messaging.DeliveryState, h History) {
	rest, h.Crashes, _ = cutNumber(outcome, keyCrashes)
	rest, h.Deliveries, _ = cutNumber(rest, keyDeliveries)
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
	r.History.Deliveries = max(r.History.Deliveries, 1) // an older router does not count
	r.Outcome, r.Workers, ok = cutNumber(r.Outcome, keyWorkers)
	if !ok {
		r.Workers, ok = unnamedWorkers, Has(&r.Outcome, KeyReleased)
	}
	if Has(&r.Outcome, KeyReleased) || Has(&r.Outcome, KeyReturned) {
		r.Outcome = messaging.Released
	}
	return r, ok
}
