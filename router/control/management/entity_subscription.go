package management

import (
	"errors"
	"math"

	"sluice/router/control/measure"
)

// subscriptionKind lists the subscriptions. Deleting a named subscription ends it.
func (d *Desk) subscriptionKind() *kind {
	k := listedKind("subscription", d.router.Subscriptions, subscriptionIdentity, subscriptionValues)
	k.remove = func(identity string) error {
		for _, s := range d.router.Subscriptions() {
			switch {
			case subscriptionIdentity(&s) != identity:
			case s.Share == "":
				return badRequest("only a shared or durable subscription can be deleted; this one ends when its receiver detaches")
			default:
				return d.unsubscribe(s.Key)
			}
		}
		return ErrNotFound
	}
	return k
}

func (d *Desk) unsubscribe(key string) error {
	err := d.router.Unsubscribe(key)
	if err == nil || errors.Is(err, ErrNotFound) {
		return err
	}
	return badRequest("%v", err)
}

func subscriptionIdentity(s *measure.Subscription) string { return "subscription/" + s.ID }

func subscriptionValues(s *measure.Subscription) map[string]any {
	v := map[string]any{
		"kind": s.Kind, "address": s.Address, "key": s.Key, "share": orNil(s.Share), "container": orNil(s.Container),
		"filter": orNil(s.Filter), "noLocal": s.NoLocal, "summaryWithheld": s.SummaryWithheld,
		"receiverCount": uint32(s.Receivers), "waitingCount": uint32(s.Waiting), "matchedCount": s.Matched, "unmatchedCount": s.Unmatched,
		"lostCount": s.Lost, "lifetime": orNil(string(s.Lifetime)), "holdsPublishers": when(s.Lifetime != "", s.Holds),
		"absentSeconds": when(s.Absent, uint32(s.AbsentFor.Seconds())),
		"endsInSeconds": when(s.EndsIn > 0, uint32(math.Ceil(s.EndsIn.Seconds()))),
	}
	if s.Connection != 0 {
		v["connectionId"] = identityOf(s.Connection)
	}
	return v
}
