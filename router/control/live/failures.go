package live

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/failures"
	"sluice/router/control/live/internal/problems"
)

const (
	// failingAfter is how long messages must keep failing to be a problem, unless stuckDeliverySeconds is shorter. Receivers
	// that reconnect after a restart need less time than this.
	failingAfter = 20 * time.Second
	// maxSurveyed is the number of links and addresses up to which the router counts the delivery attempts of each address,
	// which requires visiting all of them. A larger router judges only by the senders' outcomes and by single receivers.
	maxSurveyed = 20_000
)

// A failureSampler holds the state of sampleFailures. It has no lock, because only Watch uses it.
type failureSampler struct {
	history        failures.History
	sampled        time.Time
	failedAttempts uint64            // of all receivers
	receiversFail  bool              // according to the last sample
	rejected       map[string]uint64 // attempts, by address
}

// A failedReceiver holds the counters, as of the last scan, of an outgoing link that has had a failure.
type failedReceiver struct {
	attempts, failed uint64
	last             *links.Failure
}

// sampleFailures updates st.failing at most once per watchInterval, and reports whether it has done so.
func (st *State) sampleFailures(now time.Time) bool {
	f := &st.failureSampler
	if now.Sub(f.sampled).Round(time.Second) < watchInterval {
		return false
	}
	f.sampled = now
	grace := failingAfter
	if stuck := time.Duration(st.stuck.age.Load()); stuck > 0 {
		grace = min(grace, stuck)
	}
	receivers, linkCount := st.observeReceivers(now)
	if !st.Shared.Table.Ledger.HasNewFailures() && f.history.Quiet() {
		return false // the next sample includes all successes until then, which can delay a report by one interval
	}
	addresses, failedAttempts := st.observeAddresses()
	st.sampleRejections(addresses, now)
	st.sampleFailedWorkers(addresses, now)
	if (failedAttempts != f.failedAttempts || f.receiversFail) && linkCount+st.Shared.Table.Len() <= maxSurveyed {
		st.countAttempts(addresses)
	}
	reports := f.history.Sample(append(addresses, receivers...), now, grace)
	f.failedAttempts = failedAttempts
	f.receiversFail = slices.ContainsFunc(reports, func(r failures.Report) bool { return r.Symptom != failures.AtSenders })

	st.looking.Lock()
	defer st.looking.Unlock()
	st.failing = reports
	return true
}

func (st *State) observeReceivers(now time.Time) (list []failures.Observation, linkCount int) {
	st.looking.Lock()
	defer st.looking.Unlock()
	if len(st.seen.failed) > 0 && now.Sub(st.seen.looked) >= fresh {
		st.look(now)
	}
	for link, r := range st.seen.failed {
		k := st.seen.links[link]
		if k == nil {
			delete(st.seen.failed, link)
			continue
		}
		list = append(list, failures.Observation{
			Subject:  failures.Subject{Address: problems.AddressText(k.address), Link: k.id, Connection: k.conn.ID},
			Counts:   failures.Counts{failures.Attempts: r.attempts, failures.FailedAttempts: r.failed},
			Receiver: partyOf(r.last),
			Broker:   k.conn.Role == config.RoleRouteContainer,
		})
	}
	return list, st.seen.count
}

func (st *State) observeAddresses() (list []failures.Observation, failedAttempts uint64) {
	ledger := st.Shared.Table.Ledger
	total := ledger.Each(func(name string, c links.BalanceCounts, last *links.Failure) {
		counts := failures.Counts{
			failures.Delivered:      c.Ended[links.FateAccepted] + c.Ended[links.FatePresettled],
			failures.Rejected:       c.Ended[links.FateRejected],
			failures.Released:       c.Ended[links.FateReleased],
			failures.Modified:       c.Ended[links.FateModified],
			failures.Expired:        c.Ended[links.FateExpired],
			failures.Dropped:        c.Ended[links.FateDropped],
			failures.FailedAttempts: c.FailedAttempts,
		}
		o := failures.Observation{Subject: failures.Subject{Address: name}, Counts: counts, Receiver: partyOf(last)}
		if counts.Failed()+c.FailedAttempts > 0 {
			details := ledger.FailureDetails(name)
			if details.Routed { // only the receiver's router can distinguish a failure from a returned prefetch
				clear(o.Counts[:failures.Attempts])
			}
			o.Sender = partyOf(details.Sender)
			o.Counts[failures.RejectedAttempts] = details.Rejected
			o.Counts[failures.ReleasedAttempts] = details.Released
			o.Counts[failures.LostAttempts] = details.Lost
			o.Counts[failures.LostAtOnce] = details.LostAtOnce
			o.Counts[failures.RepeatedAttempts] = details.Repeated
		} else if !address.IsReply(name) && name != failures.Overflow {
			return
		}
		list = append(list, o)
	})
	return list, total.FailedAttempts
}

// countAttempts fills in, for each address, the number of completed deliveries to all its receivers, including receivers
// that have left.
func (st *State) countAttempts(addresses []failures.Observation) {
	attempts := make(map[string]uint64)
	for _, row := range st.countTraffic(nil).rows {
		if row.Balance.FailedAttempts > 0 {
			attempts[row.Name] = endedDeliveries(row.ToClients+row.ToBrokers, row.Unsettled)
		}
	}
	for i := range addresses {
		addresses[i].Counts[failures.Attempts] = attempts[addresses[i].Address]
	}
}

func endedDeliveries(sent uint64, unsettled int) uint64 { return sent - min(sent, uint64(unsettled)) }

func partyOf(f *links.Failure) failures.Party {
	if f == nil {
		return failures.Party{}
	}
	return failures.Party{User: f.User, Container: f.Container, Outcome: f.Outcome, Error: f.Error, MessageID: f.MessageID}
}
