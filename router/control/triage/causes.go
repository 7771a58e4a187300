package triage

import (
	"slices"

	"sluice/router/control/measure"
)

// lossSeconds is the maximum time between the loss of a router and the start of a problem that is attributed to it.
// Routers do not notice the loss of a router and the loss of its receivers at the same moment.
const lossSeconds = 30

// RootCauses returns the sorted reports without those that repeat the cause of an earlier one, or that another one explains.
//
// A partial report is no repetition, and replaces the reports of its cause that are not partial. A missing receiver and a
// dominant sender are listed even when another problem may explain them, but after that problem.
func RootCauses(sorted []*Report) (roots []*Report) {
	explained := explainedCauses(sorted)
	listed := make(map[string]bool)
	for _, r := range sorted {
		if r.Partial {
			listed[r.cause()] = true
		}
	}
	var effects []*Report
	for _, r := range sorted {
		cause := r.cause()
		switch {
		case cause != "" && listed[cause] && !r.Partial:
		case !explained[cause]:
			roots = append(roots, r)
		case r.Kind == measure.NoReceivers, r.Kind == measure.DominantSender:
			effects = append(effects, r)
		}
		listed[cause] = true
	}
	return append(roots, effects...)
}

// explainedCauses returns the causes that follow, directly or not, from a report that no other one explains. It thereby omits
// causes that only explain each other, which would otherwise all vanish from the list.
func explainedCauses(reports []*Report) map[string]bool {
	effectsOf := make(map[string][]string)
	isEffect := make(map[string]bool)
	for _, r := range reports {
		for _, effect := range r.Explains {
			if effect != "" && effect != r.cause() {
				effectsOf[r.cause()] = append(effectsOf[r.cause()], effect)
				isEffect[effect] = true
			}
		}
	}
	var pending []string
	for cause, effects := range effectsOf {
		if !isEffect[cause] {
			pending = append(pending, effects...)
		}
	}
	explained := make(map[string]bool)
	for i := 0; i < len(pending); i++ {
		if cause := pending[i]; !explained[cause] {
			explained[cause] = true
			pending = append(pending, effectsOf[cause]...)
		}
	}
	return explained
}

// AccountsFor reports whether r is the effect itself, or its cause.
func (r *Report) AccountsFor(effect *Report) bool {
	if r == effect {
		return true
	}
	if r.Kind == measure.LostRouter && effect.mayFollowLoss() && closeInTime(r, effect) {
		return true
	}
	cause := effect.cause()
	return cause != "" && (r.cause() == cause || slices.Contains(r.Explains, cause))
}

// mayFollowLoss reports whether r is a problem that senders have after the loss of a router.
func (r *Report) mayFollowLoss() bool {
	if r.Kind == measure.FailingMessages {
		return r.Cause != "" || r.count() > 1
	}
	return r.Kind == measure.NoReceivers
}

func closeInTime(a, b *Report) bool { return max(a.Since-b.Since, b.Since-a.Since) <= lossSeconds }

// A fault is something wrong with the receivers of an address, from which other problems of that address can follow.
type fault struct {
	address            string
	kind               measure.ProblemKind // empty for any fault that keeps jobs from being done
	router, connection string              // empty for any receiver
	cause              string              // set instead of the other fields: a cause that the report explains
}

// faults returns the faults that r is evidence of.
func (r *Report) faults() (list []fault) {
	if r.Address == "" {
		return nil
	}
	switch r.Kind {
	case measure.StuckReceiver:
		list = []fault{{address: r.Address}, {address: r.Address, kind: r.Kind}, r.stuckReceiverOf(r.Address), r.stuckReceiverOf("")}
	case measure.FailingMessages, measure.NoReceivers:
		list = []fault{{address: r.Address}}
	case measure.SlowSubscriber, measure.StuckGroup:
	default:
		return nil
	}
	for _, cause := range r.Explains {
		if cause != "" {
			list = append(list, fault{cause: cause})
		}
	}
	return list
}

// stuckReceiverOf returns the fault that the client of r is stuck, at an address or, if that is empty, at any.
func (r *Report) stuckReceiverOf(address string) fault {
	return fault{address: address, kind: measure.StuckReceiver, router: r.Router, connection: r.Connection}
}

// followsFrom returns the fault of which r would be an effect, or the zero fault.
func (r *Report) followsFrom() fault {
	switch {
	case r.Kind == measure.GivenUpJobs, r.Kind == measure.DeadLetters:
		return fault{address: r.Address}
	case r.Kind == measure.FailingMessages && r.Connection != "":
		return r.stuckReceiverOf(r.Address)
	case r.Kind == measure.StuckGroup && r.Connection != "":
		return r.stuckReceiverOf("")
	case r.Kind == measure.StuckGroup: // its job is at another router, or has failed
		return fault{address: r.Address}
	case r.Kind == measure.DominantSender:
		return fault{cause: r.Cause}
	case r.Kind == measure.SlowSubscriber && r.SlowWorkers: // they do the stuck worker's share too
		return fault{address: r.Address, kind: measure.StuckReceiver}
	}
	return fault{}
}
