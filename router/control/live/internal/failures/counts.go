package failures

// The indexes of Counts.
const (
	// The outcomes of the messages that entered the mesh at this router. Discarded messages are left out, since it is normal
	// for a topic to have no subscriber.
	Delivered = iota
	Rejected
	Released
	Modified
	Expired
	Dropped

	// The completed delivery attempts to this router's receivers.
	Attempts
	FailedAttempts
	RejectedAttempts // failed attempts that the receiver rejected
	ReleasedAttempts // failed attempts that the receiver released
	LostAttempts     // failed attempts whose receiver left
	LostAtOnce       // lost attempts whose receiver had not accepted any message
	RepeatedAttempts // failed attempts of messages that had often failed before

	counters
)

// minFailures is the number of failures that may be due to chance, however few messages there are.
const minFailures = 3

// Counts are the counters of an address or a receiver.
type Counts [counters]uint64

func (c *Counts) add(other Counts) {
	for i, n := range other {
		c[i] += n
	}
}

// since returns the growth of the counters since an earlier sample. A counter that has shrunk counts as 0; that happens when
// the router has forgotten an address and starts counting again.
func (c Counts) since(earlier Counts) Counts {
	for i, n := range earlier {
		c[i] -= min(n, c[i])
	}
	if c[Attempts]*2 < c[FailedAttempts] { // the number of attempts was not measured, so no share can be calculated
		clear(c[Attempts:RepeatedAttempts])
	}
	c[Attempts] = max(c[Attempts], c[FailedAttempts]) // the two counters are not read at the same moment
	return c
}

// Failed is the number of messages that have ended in a failure.
func (c Counts) Failed() uint64 { return c.lost() + c[Released] + c[Modified] }

// Ended is the number of messages that have ended.
func (c Counts) Ended() uint64 { return c.Failed() + c[Delivered] }

// lost is the number of failed messages that their senders do not send again.
func (c Counts) lost() uint64 { return c[Rejected] + c[Expired] + c[Dropped] }

// unreceived reports whether the counts suggest that the address has never had a receiver: no delivery attempt has failed,
// and every message was released or dropped.
func (c Counts) unreceived() bool {
	return c[FailedAttempts] == 0 && c[Released]+c[Dropped] == c.Ended()
}

// A Symptom is the way in which messages fail.
type Symptom uint8

const (
	// Poison is a message that fails again and again.
	Poison Symptom = iota + 1
	// AtReceivers is a failure of this router's receivers.
	AtReceivers
	// AtSenders is a failure that this router's senders see, wherever its cause is.
	AtSenders
)

// A threshold is the percentage of messages or attempts at which one kind of failure is reported, if it persists.
type threshold struct {
	symptom Symptom
	percent uint64
	measure share
}

type share func(Counts) (failed, of uint64)

// reached reports whether the failures in c reach the threshold. It leaves the number of failures given by without out of
// the calculation.
func (t *threshold) reached(c Counts, without uint64) bool {
	failed, of := t.measure(c)
	return failed >= max(without, 1) && (failed-without)*100 >= t.percent*(max(of, failed)-without)
}

func failedMessages(c Counts) (failed, of uint64)   { return c.Failed(), c.Ended() }
func failedAttempts(c Counts) (failed, of uint64)   { return c[FailedAttempts], c[Attempts] }
func lostMessages(c Counts) (failed, of uint64)     { return c.lost(), c.Ended() }
func rejectedAttempts(c Counts) (failed, of uint64) { return c[RejectedAttempts], c[Attempts] }
func lostAtOnce(c Counts) (failed, of uint64)       { return c[LostAtOnce], c[Attempts] }
func repeatedAttempts(c Counts) (failed, of uint64) { return c[RepeatedAttempts], c[Attempts] }

// declinedAttempts measures the share of attempts that a receiver has rejected or modified.
func declinedAttempts(c Counts) (failed, of uint64) {
	return c[FailedAttempts] - min(c[LostAttempts]+c[ReleasedAttempts], c[FailedAttempts]), c[Attempts]
}

// exceptReleases returns a variant of measure that ignores the releases in the given counter, unless nothing has succeeded.
// Releases can be normal: a polling consumer takes one message, and releases all others that it has prefetched.
func exceptReleases(counter int, measure share) share {
	return func(c Counts) (failed, of uint64) {
		failed, of = measure(c)
		if failed >= of {
			return failed, of
		}
		released := min(c[counter], failed)
		return failed - released, of - released
	}
}

// frequentFailures is like failedMessages, but ignores fewer than minFailures failures. It is used where the number of
// successful messages is not known.
func frequentFailures(c Counts) (failed, of uint64) {
	if c.Failed() < minFailures {
		return 0, 0
	}
	return failedMessages(c)
}

// The first threshold that is reached gives the symptom.
var (
	// Healthy receivers that come and go return what they have prefetched, so such failures have high thresholds.
	addressThresholds = []threshold{
		{Poison, 0, repeatedAttempts},
		{AtReceivers, 1, lostAtOnce},
		{AtReceivers, 10, rejectedAttempts},
		{AtReceivers, 40, declinedAttempts},
		{AtReceivers, 90, exceptReleases(ReleasedAttempts, failedAttempts)},
		{AtSenders, 10, lostMessages},
		{AtSenders, 90, exceptReleases(Released, failedMessages)},
	}
	receiverThresholds   = []threshold{{AtReceivers, 10, failedAttempts}}
	replyThresholds      = []threshold{{AtSenders, 10, failedMessages}}
	unreceivedThresholds = []threshold{{AtSenders, 0, frequentFailures}}
)
