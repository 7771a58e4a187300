package transaction

import (
	"fmt"

	"sluice/amqp/messaging"
)

// A Loss is the cause for which a message is dropped after its commit.
type Loss uint8

// The causes are those of the router's counters.
const (
	LostFailed Loss = iota
	LostNoReceiver
	LostExpired
)

// A verdict is what an outcome means for a message that a commit has forwarded.
type verdict struct {
	why   string // how the message has failed; empty if it has not
	cause Loss   // how the message is counted if it is dropped for this outcome
	again repeat
	taken bool // a receiver may have taken it; on a topic, one receiver's rejection hides that others have accepted
}

// A repeat says when a message is sent again.
type repeat uint8

const (
	notAgain    repeat = iota
	ifCommitted        // only if outbox.committed is true; otherwise the commit fails
	always
)

func judge(outcome messaging.DeliveryState) verdict {
	switch outcome.Kind {
	case messaging.StateReleased:
		return verdict{why: "has found no receiver", cause: LostNoReceiver, again: always}
	case messaging.StateModified:
		switch f, _ := messaging.ParseModified(outcome); {
		case f.UndeliverableHere:
			return verdict{why: "has expired, or its receiver has refused it", cause: LostExpired, taken: f.DeliveryFailed}
		case f.DeliveryFailed:
			return verdict{why: "has failed at its receiver", again: ifCommitted, taken: true}
		}
		return verdict{why: "was given back by its receiver", again: always}
	case messaging.StateRejected:
		if e, _ := messaging.ParseRejected(outcome); e != nil {
			return verdict{why: fmt.Sprintf("was rejected: %.256q", e.Error()), taken: true}
		}
		return verdict{why: "was rejected", taken: true}
	}
	return verdict{taken: true}
}
