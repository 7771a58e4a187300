package credit

import "fmt"

// Debug builds compare the sums and indexes with a full recount at each event.

// check panics if a ledger needs attention that it will not get.
func (r *roster) check(now int64) {
	loaded := func(g *LedgerThere) {
		if g.load.Load() > 0 && g.loadedAt == 0 {
			panic("BUG: messages to another router are not counted as in flight")
		}
	}
	for _, g := range r.engaged {
		loaded(g)
	}
	if r.dormant == nil {
		return
	}
	for _, g := range r.dormant.byRouter {
		if loaded(g); !g.mayRest(max(now, g.askAgain)) || g.dormantCost != g.Cost {
			panic(fmt.Sprintf("BUG: a ledger is dormant: %+v", g))
		}
	}
}

// check panics if a sum is wrong, or if a ledger needs attention that it will not get.
func (s *Supply) check() {
	var recount Supply
	for a := range s.ledgers.All {
		recount.counts(a, 1)
		timed := a.reply == replySoon || a.recall.runs() || a.missed != 0 || a.out() > 0
		if timed && a.timerAt == 0 || (a.reply == replyAtEnd) != (a.replyAt != 0) {
			panic(fmt.Sprintf("BUG: a ledger is overlooked: %+v", a))
		}
		if a.idle > 0 && a.out() > 0 && !a.recall.runs() && a.idleAt == 0 {
			panic(fmt.Sprintf("BUG: idle credit cannot be recalled: %+v", a))
		}
	}
	if recount.supplySums != s.supplySums {
		panic(fmt.Sprintf("BUG: credit is counted as %+v, and is %+v", s.supplySums, recount.supplySums))
	}
}
