package web

import (
	"slices"
	"testing"
	"time"

	"sluice/router/control/measure"
)

// Rows with the same labels are one row. It is folded if all of them are, and unattended if any of them is.
func TestFlagsOfMergedRows(t *testing.T) {
	for _, c := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		flagged := func(flag bool) Row {
			r := row("a", 1)
			r.Folded, r.unattended = flag, flag
			return r
		}
		shown, _, folded := foldRows(newFolder(1, 1), []Row{flagged(c[0]), row("b", 9), flagged(c[1])}, []uint64{11}, time.Unix(0, 0))
		want := "b=9 "
		if c[0] != c[1] {
			want = "a=2 b=9 "
		}
		if shownAs(shown) != want || len(shown)+folded != 2 || shown[0].Gauges[0] != float64(len(shown)) {
			t.Errorf("%v: got %+v and %d folded rows, want %s", c, shown, folded, want)
		}
	}
}

// If any counter of a subscription falls, the subscription has begun again, and its new counts add to the old ones.
func TestSeriesOfARestartedSubscription(t *testing.T) {
	for now, want := range map[[3]uint64][]uint64{{5, 5, 6}: {5, 5, 6}, {1, 5, 5}: {6, 10, 10}, {5, 1, 5}: {10, 6, 10}, {5, 5, 1}: {10, 10, 6}} {
		var x subscriptionSeries
		x.rows([]measure.Subscription{{Address: "a", Matched: 5, Unmatched: 5, Lost: 5}})
		var got Row
		x.rows([]measure.Subscription{{Address: "a", Matched: now[0], Unmatched: now[1], Lost: now[2]}})(0, &got)
		if !slices.Equal(got.Counters, want) {
			t.Errorf("%v: got %v, want %v", now, got.Counters, want)
		}
	}
}
