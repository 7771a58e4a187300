package management

import (
	"strings"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/links"
	"sluice/router/forward/traffic"
)

func (d *Desk) trafficKind() *kind {
	k := newKind("traffic")
	meter := &trafficMeter{desk: d}
	find := func(f NameFilter) *list {
		rows, total := d.router.FindTraffic(f)
		l := trafficGetters.sliceList(k, rows, trafficIdentity)
		l.totals = meter.totals(rows, total)
		return l
	}
	k.snapshot = func() *list { return find(nil) }
	k.part = func(s *selection, _ int) *list { return find(s.nameFilter("address")) }
	k.named = func(name string) (string, bool) { return name, true }
	lookUp(k, d.trafficOf, trafficGetters.values)
	return k
}

// trafficOf returns the entity with an identity.
func (d *Desk) trafficOf(identity string) (a traffic.Address, ok bool) {
	wanted, ok := strings.CutPrefix(identity, "traffic/")
	if !ok {
		return a, false
	}
	rows, _ := d.router.FindTraffic(func(name string) bool { return name == wanted })
	if len(rows) == 0 {
		return a, false
	}
	return rows[0], true
}

func trafficIdentity(a *traffic.Address) string { return "traffic/" + a.Name }

var trafficGetters = getters[traffic.Address]{
	"name":            func(a *traffic.Address) any { return trafficIdentity(a) },
	"identity":        func(a *traffic.Address) any { return trafficIdentity(a) },
	"address":         func(a *traffic.Address) any { return a.Name },
	"distribution":    func(a *traffic.Address) any { return orNil(a.Distribution) },
	"dynamic":         func(a *traffic.Address) any { return a.Dynamic },
	"linkRouted":      func(a *traffic.Address) any { return a.Routed },
	"full":            func(a *traffic.Address) any { return a.Full },
	"senders":         func(a *traffic.Address) any { return uint32(a.Senders) },
	"receivers":       func(a *traffic.Address) any { return uint32(a.Receivers) },
	"brokerSenders":   func(a *traffic.Address) any { return uint32(a.BrokerSenders) },
	"brokerReceivers": func(a *traffic.Address) any { return uint32(a.BrokerReceivers) },
	"fromClients":     func(a *traffic.Address) any { return a.FromClients },
	"toClients":       func(a *traffic.Address) any { return a.ToClients },
	"fromBrokers":     func(a *traffic.Address) any { return a.FromBrokers },
	"toBrokers":       func(a *traffic.Address) any { return a.ToBrokers },
	"waiting":         func(a *traffic.Address) any { return uint32(a.Waiting) },
	"unsettled":       func(a *traffic.Address) any { return uint32(a.Unsettled) },
	"stuckReceivers":  func(a *traffic.Address) any { return uint32(a.StuckReceivers) },

	"received":   func(a *traffic.Address) any { return a.Balance.Messages.Received },
	"accepted":   endedAs(links.FateAccepted),
	"rejected":   endedAs(links.FateRejected),
	"released":   endedAs(links.FateReleased),
	"modified":   endedAs(links.FateModified),
	"presettled": endedAs(links.FatePresettled),
	"expired":    endedAs(links.FateExpired),
	"discarded":  endedAs(links.FateDiscarded),
	"dropped":    endedAs(links.FateDropped),
	"underWay":   func(a *traffic.Address) any { return uint64(a.Balance.Messages.UnderWay()) },
	"lostCopies": func(a *traffic.Address) any { return a.Balance.Messages.LostCopies },

	"failedAttempts":       func(a *traffic.Address) any { return a.Balance.FailedAttempts },
	"lastFailure":          func(a *traffic.Address) any { return orNil(lastFailure(a).Outcome) },
	"lastError":            func(a *traffic.Address) any { return orNil(lastFailure(a).Error) },
	"lastFailureUser":      func(a *traffic.Address) any { return orNil(lastFailure(a).User) },
	"lastFailureContainer": func(a *traffic.Address) any { return orNil(lastFailure(a).Container) },

	"paused":            pausedJobs,
	"workQueueSettings": workQueueSettings,
	"retrying":          retryingJobs,
	"oldestJobSeconds":  oldestJobSeconds,
	"deadLetters":       func(a *traffic.Address) any { return a.DeadLetters },

	"rateLimitedSenders": func(a *traffic.Address) any { return uint32(a.RateLimited) },

	"storedJobs":   func(a *traffic.Address) any { return uint64(a.StoredJobs) },
	"storedBytes":  func(a *traffic.Address) any { return uint64(a.StoredBytes) },
	"storedFailed": func(a *traffic.Address) any { return a.StoredFailed },
}

func retryingJobs(a *traffic.Address) any {
	if w := traffic.WorkQueueOf(a); w != nil {
		return uint32(w.Retrying)
	}
	return uint32(0)
}

func oldestJobSeconds(a *traffic.Address) any {
	if w := traffic.WorkQueueOf(a); w != nil && w.Oldest != 0 {
		return uint32(max(time.Since(clock.Time(w.Oldest)), 0).Seconds())
	}
	return nil
}

func pausedJobs(a *traffic.Address) any {
	if w := traffic.WorkQueueOf(a); w != nil {
		return uint32(w.Paused)
	}
	return uint32(0)
}

func workQueueSettings(a *traffic.Address) any {
	w := traffic.WorkQueueOf(a)
	if w == nil {
		return nil
	}
	acceptWhen := "done"
	if w.AcceptQueued {
		acceptWhen = "queued"
	} else if w.AcceptStored {
		acceptWhen = "stored"
	}
	return encoding.Map{
		{Key: "retrySeconds", Value: uint32(w.Retry.Seconds())},
		{Key: "unsettledTimeoutSeconds", Value: uint32(w.UnsettledTimeout.Seconds())},
		{Key: "deadLetterAddress", Value: orNil(w.DeadLetter)},
		{Key: "acceptWhen", Value: acceptWhen},
		{Key: "singleActive", Value: w.SingleActive},
		{Key: "messageGroups", Value: w.MessageGroups},
	}
}

func endedAs(f links.Fate) func(*traffic.Address) any {
	return func(a *traffic.Address) any { return a.Balance.Messages.Ended[f] }
}

func lastFailure(a *traffic.Address) links.Failure {
	if a.LastFailure == nil {
		return links.Failure{}
	}
	return *a.LastFailure
}
