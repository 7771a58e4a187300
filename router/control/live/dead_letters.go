package live

import (
	"maps"
	"slices"
	"time"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/live/internal/failures"
	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
)

// rejectionRetention is how long a worker is named after its last rejection. Package forward keeps its count of dead letters as long.
const rejectionRetention = 10 * time.Minute

// A rejection is the last job that a worker of this router has rejected at a queue with a dead-letter address.
type rejection struct {
	worker failures.Party
	to     string // the queue's setting deadLetterAddress
	at     time.Time
}

// A failedWorker is the last receiver at this router that has failed a message of an address.
type failedWorker struct {
	worker   failures.Party
	attempts uint64 // all failed attempts at the address
	at       time.Time
}

// sampleFailedWorkers notes the receivers that have failed messages since the last sample. Only Watch calls it.
func (st *State) sampleFailedWorkers(addresses []failures.Observation, now time.Time) {
	st.looking.Lock()
	defer st.looking.Unlock()
	before := st.failedWorkers
	st.failedWorkers = make(map[string]failedWorker)
	for i := range addresses {
		o := &addresses[i]
		switch n := o.Counts[failures.FailedAttempts]; n {
		case 0:
		case before[o.Address].attempts:
			st.failedWorkers[o.Address] = before[o.Address]
		default:
			st.failedWorkers[o.Address] = failedWorker{o.Receiver, n, now}
		}
	}
}

// sampleRejections notes the workers that have rejected jobs since the last sample. Only Watch calls it.
func (st *State) sampleRejections(addresses []failures.Observation, now time.Time) {
	before := st.failureSampler.rejected
	st.failureSampler.rejected = make(map[string]uint64)
	recent := make(map[string]rejection)
	for i := range addresses {
		o := &addresses[i]
		n := o.Counts[failures.RejectedAttempts]
		if n == 0 {
			continue
		}
		st.failureSampler.rejected[o.Address] = n
		if n == before[o.Address] || o.Receiver.Outcome != "rejected" || o.Address == failures.Overflow {
			continue
		}
		if to := st.deadLetterAddress(o.Address); to != "" {
			recent[o.Address] = rejection{o.Receiver, to, now}
		}
	}
	st.looking.Lock()
	defer st.looking.Unlock()
	maps.Copy(st.rejections, recent)
}

// deadLetterAddress returns that setting of a work queue or declared subscription. The result is empty for the queue of a broker,
// which gets its rejected messages back.
func (st *State) deadLetterAddress(name string) string {
	if st.Rules == nil {
		return ""
	}
	if _, named := subscription.ParsePublic(name); named {
		for _, id := range st.Rules.ConfigAddresses() {
			if a, _ := st.Rules.ConfigAddress(id); isDeclaration(&a) && (a.Prefix == name || a.Pattern == name) {
				return a.DeadLetterAddress
			}
		}
		return ""
	}
	t := st.Rules.Of(address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: name})
	if !t.WorkQueue || t.Ingress != t.Egress {
		return ""
	}
	return t.DeadLetter
}

// deadLetters adds the jobs that this router has moved lately, and the workers that have failed jobs here. It is called with
// State.looking held, when the blocked addresses are known.
func (v *survey) deadLetters(moved []forward.Loss) {
	maps.DeleteFunc(v.rejections, func(_ string, r rejection) bool { return v.s.Now.Sub(r.at) >= rejectionRetention })
	v.s.FailedWorkers = make(map[string]failures.Party)
	for name, w := range v.failedWorkers {
		if v.s.Now.Sub(w.at) < rejectionRetention {
			v.s.FailedWorkers[name] = w.worker
		}
	}
	queues := make(map[string]problems.DeadLetters)
	for name, r := range v.rejections {
		queues[name] = problems.DeadLetters{Queue: name, Key: "M0" + name, To: r.to, Worker: &r.worker}
	}
	for _, l := range moved {
		name := problems.AddressText(l.Key)
		d := queues[name]
		d.Queue, d.Key, d.To, d.Cause = name, l.Key, problems.AddressText(l.DeadLettersTo), l.Cause
		d.Count += l.Count
		queues[name] = d
		if slices.ContainsFunc(v.s.Blocked, func(a problems.BlockedAddress) bool { return a.Unread && a.Key == l.DeadLettersTo }) {
			v.Shared.Table.Topics.KeepDeadLetters(l.Key, l.DeadLettersTo) // the problem lasts until they have a reader
		}
	}
	v.s.DeadLetters = slices.Collect(maps.Values(queues))
}
