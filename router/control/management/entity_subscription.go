package management

import (
	"errors"
	"math"
	"strings"

	"sluice/router/control/measure"
)

// subscriptionKind lists the subscriptions. Deleting a named subscription ends it.
func (d *Desk) subscriptionKind() *kind {
	all := func() []measure.Subscription { return d.router.FindSubscriptions(nil) }
	k := listedKind("subscription", all, subscriptionIdentity, subscriptionGetters.values)
	k.snapshot = func() *list { return subscriptionGetters.sliceList(k, all(), subscriptionIdentity) }
	k.part = func(s *selection, _ int) *list {
		return subscriptionGetters.sliceList(k, d.router.FindSubscriptions(subscriptionFilter(s)), subscriptionIdentity)
	}
	k.named = func(name string) (string, bool) { return name, true }
	row := k.row
	k.row = func(identity string, to []any) ([]any, bool) {
		if !strings.HasPrefix(identity, "subscription/") {
			return nil, false
		}
		return row(identity, to)
	}
	k.remove = func(identity string) error {
		for _, s := range all() {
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

// subscriptionFilter returns the argument of FindSubscriptions for a selection.
func subscriptionFilter(s *selection) func(*measure.Subscription) bool {
	test := s.prefilter("kind", "key", "address", "share", "container", "filter")
	if test == nil {
		return nil
	}
	var values []string
	return func(s *measure.Subscription) bool {
		values = append(values[:0], s.Kind, s.Key, s.Address, s.Share, s.Container, s.Filter)
		return test(values)
	}
}

func (d *Desk) unsubscribe(key string) error {
	err := d.router.Unsubscribe(key)
	if err == nil || errors.Is(err, ErrNotFound) {
		return err
	}
	return badRequest("%v", err)
}

func subscriptionIdentity(s *measure.Subscription) string { return "subscription/" + s.ID }

var subscriptionGetters = getters[measure.Subscription]{
	"name":            func(s *measure.Subscription) any { return subscriptionIdentity(s) },
	"identity":        func(s *measure.Subscription) any { return subscriptionIdentity(s) },
	"kind":            func(s *measure.Subscription) any { return s.Kind },
	"address":         func(s *measure.Subscription) any { return s.Address },
	"key":             func(s *measure.Subscription) any { return s.Key },
	"share":           func(s *measure.Subscription) any { return orNil(s.Share) },
	"container":       func(s *measure.Subscription) any { return orNil(s.Container) },
	"filter":          func(s *measure.Subscription) any { return orNil(s.Filter) },
	"noLocal":         func(s *measure.Subscription) any { return s.NoLocal },
	"summaryWithheld": func(s *measure.Subscription) any { return s.SummaryWithheld },
	"receiverCount":   func(s *measure.Subscription) any { return uint32(s.Receivers) },
	"waitingCount":    func(s *measure.Subscription) any { return uint32(s.Waiting) },
	"matchedCount":    func(s *measure.Subscription) any { return s.Matched },
	"unmatchedCount":  func(s *measure.Subscription) any { return s.Unmatched },
	"lostCount":       func(s *measure.Subscription) any { return s.Lost },
	"lifetime":        func(s *measure.Subscription) any { return orNil(string(s.Lifetime)) },
	"holdsPublishers": func(s *measure.Subscription) any { return when(s.Lifetime != "", s.Holds) },
	"exclusive":       func(s *measure.Subscription) any { return when(s.Lifetime != "", s.Exclusive) },
	"closed":          func(s *measure.Subscription) any { return when(s.Lifetime != "", s.Closed) },
	"absentSeconds":   func(s *measure.Subscription) any { return when(s.Absent, uint32(s.AbsentFor.Seconds())) },
	"endsInSeconds":   func(s *measure.Subscription) any { return when(s.EndsIn > 0, uint32(math.Ceil(s.EndsIn.Seconds()))) },
	"connectionId":    func(s *measure.Subscription) any { return when(s.Connection != 0, identityOf(s.Connection)) },
}
