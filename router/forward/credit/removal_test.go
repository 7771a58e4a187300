package credit

import (
	"sync/atomic"
	"testing"
)

// A router that has lost its receivers gets its credit back before it is forgotten, unless it cannot be reached.
func TestRemove_ReturnsCreditFirst(t *testing.T) {
	for reachable, want := range map[bool]uint32{true: 5, false: 0} {
		var d Demand
		g := d.Add(1, &Router{ID: "B"}, 1, new(atomic.Uint32))
		g.number, g.granted = 1, 5
		d.Remove(2, g, reachable)
		var returned uint32
		d.Tell(3, func(_ *Router, n Need) { returned += n.Returned })
		if returned != want || d.ledgers.len() != 0 {
			t.Errorf("reachable %t: returned %d, want %d; %d ledgers remain", reachable, returned, want, d.ledgers.len())
		}
	}
}

func TestRemove_AwaitsMessagesInFlight(t *testing.T) {
	for name, c := range map[string]struct {
		reachable bool
		load      uint32
		after     int64
		want      bool
	}{
		"in flight":   {true, 1, returnTime - 1, true},
		"overdue":     {true, 1, returnTime, false},
		"none":        {true, 0, 0, false},
		"unreachable": {false, 1, 0, false},
	} {
		var d Demand
		var load atomic.Uint32
		load.Store(c.load)
		d.Remove(1, d.Add(1, &Router{ID: "B"}, 1, &load), c.reachable)
		if got := d.AwaitsReturn(1 + c.after); got != c.want || (d.ledgers.len() > 0) != c.want {
			t.Errorf("%s: waits %t with %d ledgers", name, got, d.ledgers.len())
		}
	}
}

func TestLedgerThere_MayBeDormant(t *testing.T) {
	if g := (LedgerThere{standing: serving, news: quiet, askAgain: 10}); !g.mayBeDormant(10) {
		t.Error("an idle ledger may not be dormant")
	}
	for name, change := range map[string]func(*LedgerThere){
		"the router is away":          func(g *LedgerThere) { g.standing = away },
		"a Need is due":               func(g *LedgerThere) { g.news = due },
		"the router expects messages": func(g *LedgerThere) { g.told = 1 },
		"it has credit":               func(g *LedgerThere) { g.granted = 1 },
		"it may not be asked yet":     func(g *LedgerThere) { g.askAgain = 11 },
	} {
		g := LedgerThere{standing: serving, news: quiet}
		if change(&g); g.mayBeDormant(10) {
			t.Errorf("dormant although %s", name)
		}
	}
}
