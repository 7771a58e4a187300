package settle

// Retries is a set of events after which a message can be sent again, even if its sender has gone.
type Retries uint8

// The events.
const (
	AfterReturn   Retries = 1 << iota // the next router returns the message
	AfterRollback                     // the receiver rolls it back
	AfterRelease                      // the receiver detaches cleanly without having processed it
	AfterRefusal                      // a worker of a shared subscription or work queue refuses it
	AfterLoss                         // the receiver is lost
	AfterFailure                      // a topic's subscriber releases or modifies it, and stays attached
)

// Any reports whether r contains at least one of the events.
func (r Retries) Any(events Retries) bool { return r&events != 0 }

// A Keep says why an address keeps the bytes of a message after sending it. It consists of the events after which the message is
// sent again, and of the budget that bounds the kept bytes. Without a budget, only the limits of the address bound them.
type Keep uint16

const (
	inSpareMemory Keep = 1 << (8 + iota) // budget: a message for which no memory is spare is sent without being kept
	withinQuota                          // budget: a receiver that has reached its quota gets no further message
	sameReceiver                         // only the receiver that has had the message can get it again

	unprocessed = Keep(AfterReturn | AfterRollback | AfterRelease)
)

// The combinations that addresses use.
const (
	KeepNot          Keep = 0
	KeepForReturn         = Keep(AfterReturn)
	KeepForRepeat         = Keep(AfterReturn|AfterRollback|AfterFailure) | inSpareMemory | sameReceiver
	KeepForRollback       = unprocessed | withinQuota | sameReceiver
	KeepForRelease        = unprocessed | withinQuota
	KeepForDeparture      = unprocessed | Keep(AfterLoss) | inSpareMemory
	KeepForLoss           = unprocessed | Keep(AfterLoss) | withinQuota
	KeepForRefusal        = KeepForLoss | Keep(AfterRefusal)
)

// Covers reports whether the message is kept for at least one of the events.
func (k Keep) Covers(events Retries) bool { return Retries(k).Any(events) }

// InSpareMemory reports whether the message is kept only because memory is spare.
func (k Keep) InSpareMemory() bool { return k&inSpareMemory != 0 }

// WithinQuota reports whether the kept bytes count towards the quota of their receiver.
func (k Keep) WithinQuota() bool { return k&withinQuota != 0 }
