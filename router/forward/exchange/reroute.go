package exchange

import (
	"math"

	"sluice/router/forward"
)

// Rerouted notifies the Exchange (the credit channel) that paths have changed. Run then repeats the unanswered credit
// messages, without backoff.
func (x *Exchange) Rerouted() {
	x.rerouted.Store(true)
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// repeatUnanswered makes each address that has an alarm repeat its unanswered credit messages. The other addresses expect
// no answer.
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
