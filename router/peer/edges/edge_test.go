package edges

import "testing"

func TestLimitMessages_OnlyLowers(t *testing.T) {
	for before, want := range map[uint64]uint64{0: 100, 50: 50, 200: 100} {
		var e Edge
		e.Budgets.MaxMessageSize = before
		if e.LimitMessages(100); e.Budgets.MaxMessageSize != want {
			t.Errorf("%d became %d, want %d", before, e.Budgets.MaxMessageSize, want)
		}
	}
}

func TestMissed_OnlyLastingEdges(t *testing.T) {
	for _, claimed := range []bool{false, true} {
		for _, transient := range []bool{false, true} {
			e := Edge{transient: transient}
			if e.claimed.Store(claimed); e.Missed() != (claimed && !transient) {
				t.Errorf("claimed %v, transient %v: got %v", claimed, transient, e.Missed())
			}
		}
	}
}
