package credit

import "fmt"

// A Demand asks other routers for credit for an address, and a Supply grants them credit. To keep events cheap, both
// maintain their sums and indexes incrementally. Debug builds (buffers.Poisoned) compare them with a full recount, using the
// functions in this file, under the lock of the address. A ledger is the credit account between this router and one peer
// router for one address.

// check panics if a ledger with messages in flight is missing from r.loaded, or if a dormant ledger, which events skip, has
// work to do or is filed under an outdated cost.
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
		loaded(g)
		if !g.mayBeDormant(max(now, g.askAgain)) || g.dormantCost != g.Cost {
			panic(fmt.Sprintf("BUG: a ledger is dormant: %+v", g))
		}
	}
}

// check panics if the sums differ from a recount, or if a ledger is missing from the timers, the pending replies or the set
// from which idle credit is recalled.
func (s *Supply) check() {
	var recount Supply
	for a := range s.ledgers.All {
		recount.counts(a, 1)
		timed := a.reply == replySoon || a.recall.runs() || a.missed != 0 || a.out() > 0
		if (timed && a.timerAt == 0) || (a.reply == replyAtEnd) != (a.replyAt != 0) {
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
