package management

import "sluice/router/control/measure"

func (d *Desk) subscriptionKind() *kind {
	return listedKind("subscription", d.router.Subscriptions, func(s *measure.Subscription) string { return "subscription/" + s.ID }, subscriptionValues)
}

func subscriptionValues(s *measure.Subscription) map[string]any {
	v := map[string]any{
		"kind": s.Kind, "address": s.Address, "key": s.Key, "share": orNil(s.Share), "container": orNil(s.Container),
		"filter": orNil(s.Filter), "noLocal": s.NoLocal, "summaryWithheld": s.SummaryWithheld,
		"receiverCount": uint32(s.Receivers), "waitingCount": uint32(s.Waiting), "matchedCount": s.Matched, "unmatchedCount": s.Unmatched,
		"lostCount": s.Lost,
	}
	if s.Connection != 0 {
		v["connectionId"] = identityOf(s.Connection)
	}
	return v
}
