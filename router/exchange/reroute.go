package exchange

import (
	"math"

	"sluice/router/forward"
)

// Rerouted tells that paths have changed. Run then repeats what is unanswered, without backoff.
func (x *Exchange) Rerouted() {
	x.rerouted.Store(true)
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// repeatUnanswered visits the addresses with an alarm. The others expect no answer.
func (x *Exchange) repeatUnanswered() {
	waiting := map[*forward.Address]struct{}{}
	x.mu.Lock()
	for alarm := range x.alarms.heap.UpTo(math.MaxInt64) {
		waiting[alarm.address] = struct{}{}
	}
	x.mu.Unlock()
	for a := range waiting {
		a.Rerouted()
	}
}
