package forward

import (
	"slices"
	"testing"
)

func causesWhere(holds func(*dropRule) bool) (found []cause) {
	for why := range causes {
		if holds(why.rule()) {
			found = append(found, why)
		}
	}
	return found
}

func TestDropRules(t *testing.T) {
	countsIn := func(counter DropCause) func(*dropRule) bool {
		return func(r *dropRule) bool {
			return slices.Contains([]dropCounting{countIfUnnoticed, countAlways, countIfCutOff}, r.counting) && r.counter == counter
		}
	}
	answers := func(outcome dropOutcome) func(*dropRule) bool {
		return func(r *dropRule) bool { return r.outcome == outcome }
	}
	for name, c := range map[string]struct {
		holds func(*dropRule) bool
		want  []cause
	}{
		// A cause without a row would appear here, and lose messages silently.
		"not counted here": {
			func(r *dropRule) bool { return r.counting == countElsewhere },
			[]cause{causeNoReceiver, causeReceiverLeft, causeOrphaned, causeUnwanted},
		},
		"routed again":                 {func(r *dropRule) bool { return r.reroutes }, []cause{causeNoReceiver, causeReceiverLeft, causeGone, causeOrphaned}},
		"lost although sender notices": {func(r *dropRule) bool { return r.counting == countAlways }, []cause{causeSlow}},
		"given back":                   {func(r *dropRule) bool { return r.counting == countAsReturn }, []cause{causeReturned}},

		"counted as expired": {countsIn(DropExpired), []cause{causeExpired}},
		"counted as slow":    {countsIn(dropSlow), []cause{causeSlow}},
		"counted as unread":  {countsIn(dropUnread), []cause{causeUnread}},
		"counted as failed": {countsIn(DropFailed), []cause{
			causeAborted, causeSenderLeft, causeNoConsumer, causeRefused, causeSetAside, causeShutdown, causeDisplaced, causeHiddenGroup,
		}},

		"sender hears expired":   {answers(outcomeExpired), []cause{causeExpired}},
		"sender hears failed":    {answers(outcomeFailed), []cause{causeSlow, causeSenderLeft, causeNoConsumer, causeSetAside, causeShutdown}},
		"sender hears workers":   {answers(outcomeOfAttempts), []cause{causeReturned, causeRefused}},
		"sender hears abandoned": {answers(outcomeAbandoned), []cause{causeAbandoned}},
		"sender hears released": {answers(outcomeReleased), []cause{
			causeNoReceiver, causeReceiverLeft, causeUnread, causeGone, causeOrphaned, causeUnwanted,
		}},

		"publisher hears accepted": {
			func(r *dropRule) bool { return r.publisher == publisherWaived },
			[]cause{causeUnsubscribed, causeDroppedLoose},
		},
		"publisher hears the drop's outcome": {
			func(r *dropRule) bool { return r.publisher == publisherExcused },
			[]cause{causeAborted, causeNoWorker},
		},
		"hidden from the publisher and from the operator": {func(r *dropRule) bool { return r.publisher == publisherWaived && r.loss == "" }, nil},
	} {
		if got := causesWhere(c.holds); !slices.Equal(got, c.want) {
			t.Errorf("%s: causes %v, want %v", name, got, c.want)
		}
	}
}
