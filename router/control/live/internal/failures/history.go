package failures

import (
	"cmp"
	"slices"
	"time"

	"sluice/router/address"
)

// Addresses that are each used only briefly are judged as a group, under these names.
const (
	Replies    = "(reply addresses)"
	Unreceived = "(addresses without receivers)"
)

// Overflow is the name under which links.Ledger sums the addresses that it has no room for.
const Overflow = "(other addresses)"

// A Subject is an address, or one receiver of it.
type Subject struct {
	Address          string
	Link, Connection uint64 // 0 for the whole address
}

// A Party is the sender or receiver of a failed message. It is the zero value if that is not known.
type Party struct {
	User, Container string
	Outcome, Error  string // the outcome and error with which the message failed
	MessageID       string // the message-id of a job, as printable text; empty if it is not known
}

// An Observation has the counters of a subject, and the parties of its last failure.
type Observation struct {
	Subject
	Counts           Counts
	Sender, Receiver Party
	Broker           bool // the subject is a link to a broker
}

// A Report describes a subject whose messages keep failing. Its Counts cover the recent samples since the failures began.
type Report struct {
	Observation
	Example string // for the groups Replies and Unreceived, one address of the group
	Symptom Symptom
	Since   time.Time
}

// A History follows the counters of subjects from sample to sample. It is not safe for concurrent use. The zero value is
// ready. Its size depends on the number of subjects in the recent samples.
type History struct {
	counts map[Subject]Counts // of the last sample
	trends map[Subject]*trend
}

// Sample records the cumulative counters of all reply addresses, and of every subject that has ever had a failure. It
// returns the subjects that have kept failing for the duration grace, sorted by address and link. The caller may leave
// Attempts at 0 if it has not measured them; these attempts then count in the next sample that has a value.
func (h *History) Sample(observations []Observation, now time.Time, grace time.Duration) (reports []Report) {
	before := h.counts
	h.counts = make(map[Subject]Counts, len(observations))
	var replies Observation
	for _, o := range observations {
		earlier, known := before[o.Subject]
		o.Counts[Attempts] = cmp.Or(o.Counts[Attempts], earlier[Attempts])
		h.counts[o.Subject] = o.Counts
		o.Counts = o.Counts.since(earlier)
		switch {
		case o.Link == 0 && address.IsReply(o.Address):
			replies.merge(o)
		case o.Address == Overflow: // a full ledger keeps the names of failed replies, but not of delivered ones
			replies.Counts[Delivered] += o.Counts[Delivered]
			h.add(o.Subject, o, now)
		case !known && o.Counts.unreceived():
			h.add(Subject{Address: Unreceived}, o, now)
			h.add(o.Subject, o, now)
		default:
			h.add(o.Subject, o, now)
		}
	}
	h.add(Subject{Address: Replies}, replies, now)

	for subject, t := range h.trends {
		if now.Sub(t.failedAt) >= maxPause {
			delete(h.trends, subject)
			continue
		}
		t.judge(subject.thresholds(), grace)
		if t.reached != nil {
			r := Report{Observation: t.latest, Example: t.latest.Address, Symptom: t.reached.symptom, Since: t.since}
			r.Subject, r.Counts = subject, t.sum()
			reports = append(reports, r)
		}
	}
	slices.SortFunc(reports, func(a, b Report) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(a.Link, b.Link))
	})
	return reports
}

// Quiet reports whether nothing has failed lately. In that case, no sample is needed until the next failure.
func (h *History) Quiet() bool { return len(h.trends) == 0 }

// merge adds the counts of another observation, which becomes the example if it has failures.
func (o *Observation) merge(other Observation) {
	sum := o.Counts
	sum.add(other.Counts)
	if other.Counts.Failed() > 0 {
		*o = other
	}
	o.Counts = sum
}

// add records an observation whose counts are the growth in one interval. A subject gets a trend at its first failure.
func (h *History) add(subject Subject, o Observation, now time.Time) {
	t := h.trends[subject]
	if o.Counts.Failed()+o.Counts[FailedAttempts]+o.Counts[RepeatedAttempts] > 0 {
		if h.trends == nil {
			h.trends = make(map[Subject]*trend)
		}
		if t == nil {
			t = new(trend)
			h.trends[subject] = t
		}
		t.latest, t.failedAt = o, now
	}
	if t != nil && o.Counts != (Counts{}) {
		t.add(o.Counts, now)
	}
}

// IsGroup reports whether the subject stands for many addresses.
func (s Subject) IsGroup() bool { return s.Address == Replies || s.Address == Unreceived }

func (s Subject) thresholds() []threshold {
	switch {
	case s.Link != 0:
		return receiverThresholds
	case s.Address == Replies:
		return replyThresholds
	case s.Address == Unreceived:
		return unreceivedThresholds
	}
	return addressThresholds
}
