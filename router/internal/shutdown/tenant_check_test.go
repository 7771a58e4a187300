package shutdown

import (
	"testing"
	"time"
)

func TestTenantCheck(t *testing.T) {
	old, current, slow := &neighbour{ignoresTenants: true}, new(neighbour), &neighbour{provedSlow: true}
	type answer struct {
		to    *neighbour
		taken int // of 2
		extra bool
	}
	for name, c := range map[string]struct {
		neighbours []*neighbour
		answers    []answer
		waived     bool
		unchecked  int
	}{
		"0.8 refuses, and then takes": {[]*neighbour{old}, []answer{{to: old}, {to: old, taken: 2}}, true, 2},
		"0.8 knows the tenant":        {[]*neighbour{old}, []answer{{to: old, taken: 2}, {to: old}}, false, 0},
		"no neighbour runs 0.8":       {[]*neighbour{current}, []answer{{to: current}, {to: current, taken: 2}}, false, 0},
		"the other neighbour takes":   {[]*neighbour{old, current}, []answer{{to: old}, {to: current, taken: 2}}, false, 0},
		"the other neighbour is full": {[]*neighbour{old, current}, []answer{{to: current, taken: 2}, {to: old}, {to: current}}, true, 0},
		"the other neighbour is slow": {[]*neighbour{slow, old}, []answer{{to: slow, taken: 2}, {to: old, extra: true}}, true, 0},
	} {
		o := offers{to: c.neighbours[0]}
		for _, a := range c.answers {
			p := &offer{to: a.to, checked: a.to.ignoresTenants && !o.check.waived, extra: a.extra, turn: o.turn}
			o.count(p, a.taken)
			o.turnAfter(p, a.taken == 2, time.Unix(1, 0), c.neighbours)
			o.waiveCheckIfStuck(len(c.neighbours))
		}
		if o.check.waived != c.waived || o.check.unchecked != c.unchecked {
			t.Errorf("%s: got %+v", name, o.check)
		}
	}
}
