package web

import (
	"slices"
	"testing"

	"sluice/router/control/measure"
)

func TestFlagsOfMergedRows(t *testing.T) {
	for _, c := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		row := func(flag bool) Row { return Row{Labels: []string{"a"}, Activity: 1, Folded: flag, unattended: flag} }
		got := merge([]Row{row(c[0]), row(c[1])})
		if len(got) != 1 || got[0].Activity != 2 || got[0].Folded != (c[0] && c[1]) || got[0].unattended != (c[0] || c[1]) {
			t.Errorf("%v: got %+v", c, got)
		}
	}
}

// If any counter of a subscription falls, the subscription has begun again, and its new counts add to the old ones.
func TestSeriesOfARestartedSubscription(t *testing.T) {
	for now, want := range map[[3]uint64][]uint64{{5, 5, 6}: {5, 5, 6}, {1, 5, 5}: {6, 10, 10}, {5, 1, 5}: {10, 6, 10}, {5, 5, 1}: {10, 10, 6}} {
		var x subscriptionSeries
		x.rows([]measure.Subscription{{Address: "a", Matched: 5, Unmatched: 5, Lost: 5}})
		got := x.rows([]measure.Subscription{{Address: "a", Matched: now[0], Unmatched: now[1], Lost: now[2]}})
		if !slices.Equal(got[0].Counters, want) {
			t.Errorf("%v: got %v, want %v", now, got[0].Counters, want)
		}
	}
}
