package table

import (
	"testing"

	"sluice/router/address"
	"sluice/router/forward"
)

func TestSuspend_OnlyAnUnusedAddress(t *testing.T) {
	q := mobile("q")
	fallback := q.WithPhase(address.PhaseFallback)
	for name, c := range map[string]struct {
		fallback bool
		use      func(*Table)
		want     bool
	}{
		"unused":                   {false, func(*Table) {}, true},
		"with an unused fallback":  {true, func(*Table) {}, true},
		"another one is paused":    {false, func(t *Table) { t.Changes().Pause("other") }, true},
		"paused":                   {false, func(t *Table) { t.Changes().Pause("q") }, false},
		"with a link":              {false, func(t *Table) { t.Acquire(q) }, false},
		"with a fallback in use":   {true, func(t *Table) { t.Acquire(fallback) }, false},
		"with a separate fallback": {false, func(t *Table) { t.Acquire(fallback) }, false},
		"with a pending change": {false, func(t *Table) {
			t.Changes().Apply(func(address.Address) (forward.Treatment, bool) {
				return forward.Treatment{Distribution: forward.Multicast}, true
			})
		}, false},
	} {
		table := New(func(a address.Address) forward.Treatment {
			return forward.Treatment{Distribution: forward.Balanced, Fallback: c.fallback && a == q}
		})
		a := table.Acquire(q) // for its one remote destination
		c.use(table)
		suspended, used := table.Suspend(q, a, 1, true, func(forward.Distribution) *Dormant { return new(Dormant) })
		if _, dormant := table.Peek(q); suspended != c.want || used == c.want || (dormant != nil) != c.want {
			t.Errorf("%s: suspended %t, used %t, dormant %t", name, suspended, used, dormant != nil)
		}
	}
}

func TestSwapDormant_OnlyAnUnusedAddress(t *testing.T) {
	q, old, next := mobile("q"), new(Dormant), new(Dormant)
	for _, used := range []address.Address{q, q.WithPhase(address.PhaseFallback)} {
		table, _ := filled(0)
		if table.Acquire(used); table.SwapDormant(q, nil, next) {
			t.Errorf("dormant although %v is in use", used)
		}
	}
	table, _ := filled(0)
	if !table.SwapDormant(q, nil, old) || table.SwapDormant(q, nil, next) || !table.SwapDormant(q, old, next) {
		t.Error("a swap must succeed exactly if it names the current Dormant")
	}
	if _, dormant := table.Peek(q.WithPhase(1)); dormant != nil {
		t.Error("another phase of the address is dormant too")
	}
	if !table.SwapDormant(q, next, nil) || table.DormantLen() != 0 {
		t.Error("the address is still dormant")
	}
}
