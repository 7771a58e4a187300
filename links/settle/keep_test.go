package settle

import "testing"

func TestKeep(t *testing.T) {
	const unprocessed = AfterReturn | AfterRollback | AfterRelease
	type budgets struct{ spare, quota bool }
	want := map[Keep]struct {
		events Retries
		budgets
	}{
		KeepNot:          {},
		KeepForReturn:    {events: AfterReturn},
		KeepForRepeat:    {AfterReturn | AfterRollback | AfterFailure, budgets{spare: true}},
		KeepForRollback:  {unprocessed, budgets{quota: true}},
		KeepForRelease:   {unprocessed, budgets{quota: true}},
		KeepForDeparture: {unprocessed | AfterLoss, budgets{spare: true}},
		KeepForLoss:      {unprocessed | AfterLoss, budgets{quota: true}},
		KeepForRefusal:   {unprocessed | AfterLoss | AfterRefusal, budgets{quota: true}},
	}
	for _, k := range keeps {
		if got := (budgets{k.InSpareMemory(), k.WithinQuota()}); got != want[k].budgets {
			t.Errorf("%b: got the budgets %+v", k, got)
		}
		for event := AfterReturn; event <= AfterFailure; event <<= 1 {
			if got := k.Covers(event); got != want[k].events.Any(event) {
				t.Errorf("%b: covers %b: %t", k, event, got)
			}
		}
		// The sender of an unsettled message on a link with every feature has no outcome yet.
		if got := (Outgoing{Keep: k, PeerReturns: true, Transacted: true, Queue: true}).Retries(); got != want[k].events {
			t.Errorf("%b: got the retries %b", k, got)
		}
	}
}
