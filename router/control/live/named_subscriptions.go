package live

import (
	"cmp"
	"errors"
	"fmt"

	"sluice/links"
	"sluice/router/address/filter"
	"sluice/router/address/subscription"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/forward/lasting"
)

// This file describes named (shared, durable and declared) subscriptions, and ends them at an operator's request.

func lifetimeOf(life lasting.Report) measure.Lifetime {
	switch {
	case life.Declared:
		return measure.Declared
	case life.Durable:
		return measure.Durable
	}
	return measure.Shared
}

// selectorOf returns the filter of the named subscription at a, as text.
func selectorOf(a *forward.Address, spec *subscription.Spec) string {
	f := a.SharedFilter()
	if f == nil {
		// The subscription has no filter, or its name holds a placeholder for a filter that this router does not know,
		// or it holds an invalid filter, in which case the subscription gets no messages.
		f, _ = filter.Decode(spec.Filter)
	}
	return f.String()
}

// holdsPublishers reports whether publishers wait for the outcomes of the jobs that are queued at a, or for room there.
func holdsPublishers(a *forward.Address) bool {
	if a.Gate() == links.GateFull {
		return true
	}
	waiting, _ := a.Control().BlockedSenders()
	return waiting > 0
}

// awaitedSubscription returns an absent subscription to the topic a, which may be nil, whose jobs hold up their publishers. It
// returns nil if there is none.
func awaitedSubscription(a *forward.Address) *forward.Address {
	if a == nil {
		return nil
	}
	for _, to := range a.FanOut() {
		if life := to.Lasting(); life.Absent && !life.Loose && to.View().Waiting > 0 && !acceptsOnArrival(to) {
			return to
		}
	}
	return nil
}

// acceptsOnArrival reports whether a accepts jobs in place of its workers, and keeps no publisher waiting in spite of it.
func acceptsOnArrival(a *forward.Address) bool {
	t := a.Control().Treatment()
	return t.AcceptsOnArrival() && !holdsPublishers(a)
}

// Unsubscribe implements management.State.
func (st *State) Unsubscribe(key string) error {
	a := st.addressOf(key)
	if a == nil {
		return management.ErrNotFound
	}
	name := problems.AddressText(key)
	if err := refuseToEnd(name, a.Lasting()); err != nil {
		return err
	}
	if jobs, _ := st.Spool.Backlog(key); jobs > 0 {
		return fmt.Errorf("the subscription %s has %s on this router's disk, which ending it would not delete; restore its address section "+
			"until a worker has taken them", problems.Short(name), problems.Count(jobs, "stored job"))
	}
	waiting := a.Measure().Waiting
	a.Unsubscribe()
	if life := a.Lasting(); life.Exists { // a worker has just attached, or a declaration has arrived
		return cmp.Or(refuseToEnd(name, life), errors.New("the subscription is changing; try again"))
	}
	log := st.Logs.Logger(logging.Server)
	log.Info().Str("subscription", name).Int("waiting", waiting).Msg("a management request ended the subscription")
	return nil
}

// refuseToEnd returns the reason why an operator cannot end a subscription, or nil.
func refuseToEnd(name string, life lasting.Report) error {
	subject := "the subscription " + problems.Short(name)
	switch {
	case !life.Exists:
		return management.ErrNotFound
	case life.Declared:
		return errors.New(subject + " is declared; first remove its address section from every router that has it")
	case !life.Absent:
		return errors.New(subject + " has a worker; first stop its workers")
	}
	return nil
}

// addIfAbsent reports whether a is a named subscription without a worker. It adds the subscription to the snapshot if jobs wait
// for it, unless it is loose, which holds nobody up.
func (v *survey) addIfAbsent(a *forward.Address, waiting int) bool {
	life := a.Lasting()
	if life.Absent && !life.Loose && waiting > 0 {
		v.s.Absences = append(v.s.Absences, problems.Absence{
			Key: a.Key, Declared: life.Declared, For: life.AbsentFor, EndsIn: life.EndsIn, Waiting: waiting, Holds: holdsPublishers(a),
		})
	}
	return life.Absent
}

// lossOf adds to a loss the present state of its subscription, if that has a name.
func (st *State) lossOf(l forward.Loss) problems.Loss {
	loss := problems.Loss{Key: l.Key, Count: l.Count, Unevaluated: l.Unevaluated, Receivers: l.Receivers, Cause: l.Cause, Jobs: l.Jobs}
	if spec, hidden := subscription.ParseKey(l.Key); hidden && spec.Share != "" {
		known := st.Shared.Table.Topics.Roster.Known(spec.Name())
		loss.Named, loss.Ended, loss.Declared = true, !known.Has(lasting.Exists), known.Has(lasting.Declared)
		loss.InIsolation = l.InIsolation()
	}
	return loss
}

// subscriptionsByName returns the named subscriptions that exist, by their share name.
func (st *State) subscriptionsByName() map[string][]problems.Namesake {
	byName := make(map[string][]problems.Namesake)
	for name, view := range st.Shared.Table.Topics.Roster.All() {
		if spec, ok := subscription.Parse(name); ok && view.Known.Has(lasting.Exists) {
			byName[spec.Share] = append(byName[spec.Share], problems.Namesake{Spec: spec, HasWorkers: view.Known.Has(lasting.Present)})
		}
	}
	return byName
}

// Namesakes implements problems.Directory.
func (v *survey) Namesakes(share string) []problems.Namesake { return v.named()[share] }
