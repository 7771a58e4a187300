package credit

import (
	"slices"

	"sluice/router/internal/base/indexed"
)

// A roster has the ledgers of a Demand. An event looks only at the engaged ones, whose number follows what is asked
// for. All others are dormant: they have no credit, and nothing to say or to hear.
type roster struct {
	engaged []*LedgerThere            // oldest first
	dormant *dormantLedgers           // nil until there are more than fewLedgers
	loaded  indexed.Set[*LedgerThere] // includes all that have messages on their way
}

type dormantLedgers struct {
	byRouter map[*Router]*LedgerThere
	byCost   []costClass // cheapest first
}

// A costClass has the dormant ledgers of one cost, the best to ask first.
type costClass struct {
	cost    uint32
	ledgers indexed.Heap[*LedgerThere]
}

// fewLedgers are searched one by one. So many stay engaged in any case, and give the round-trip time.
const fewLedgers = 8

func (r *roster) len() int {
	if r.dormant == nil {
		return len(r.engaged)
	}
	return len(r.engaged) + len(r.dormant.byRouter)
}

// find returns the ledger at a router that has receivers, engaged; nil if there is none.
func (r *roster) find(to *Router) *LedgerThere {
	if r.dormant != nil {
		if g := r.dormant.byRouter[to]; g != nil {
			g.engage()
			return g
		}
	}
	for _, g := range r.engaged {
		if g.router == to && g.standing != away {
			return g
		}
	}
	return nil
}

// engage precedes each change of a ledger that may be dormant.
func (g *LedgerThere) engage() {
	if g.dormantAt == 0 {
		return
	}
	r := g.roster
	r.dormant.class(g.dormantCost).Remove(&g.dormantAt)
	delete(r.dormant.byRouter, g.router)
	r.engaged = append(r.engaged, g)
}

func (d *dormantLedgers) class(cost uint32) *indexed.Heap[*LedgerThere] {
	i, found := slices.BinarySearchFunc(d.byCost, cost, func(c costClass, cost uint32) int { return int(c.cost) - int(cost) })
	if !found {
		d.byCost = slices.Insert(d.byCost, i, costClass{cost: cost})
	}
	return &d.byCost[i].ledgers
}

// mayRest reports whether the ledger may be dormant.
func (g *LedgerThere) mayRest(now int64) bool {
	return g.standing == serving && !g.negotiates() && now >= g.askAgain
}

// retire makes the ledgers dormant that have nothing to do, but for a few.
func (r *roster) retire(now int64) {
	excess := len(r.engaged) - fewLedgers
	if excess <= 0 {
		return
	}
	if r.dormant == nil {
		r.dormant = &dormantLedgers{byRouter: make(map[*Router]*LedgerThere)}
	}
	r.engaged = slices.DeleteFunc(r.engaged, func(g *LedgerThere) bool {
		if excess == 0 || !g.mayRest(now) {
			return false
		}
		excess--
		g.dormantCost, r.dormant.byRouter[g.router] = g.Cost, g
		r.dormant.class(g.Cost).Put(g, &g.dormantAt, indexed.Key{-g.gave, g.asked})
		return true
	})
}

// candidates yields the engaged ledgers, and the best dormant one of each cost up to reach.
func (r *roster) candidates(reach uint32, yield func(*LedgerThere)) {
	for _, g := range r.engaged {
		yield(g)
	}
	if r.dormant == nil {
		return
	}
	for i := 0; i < len(r.dormant.byCost) && r.dormant.byCost[i].cost <= reach; i++ {
		if g, _, ok := r.dormant.byCost[i].ledgers.First(); ok {
			yield(g)
		}
	}
}

// forget drops the engaged ledgers that have ended.
func (r *roster) forget(ended func(*LedgerThere) bool) {
	r.engaged = slices.DeleteFunc(r.engaged, func(g *LedgerThere) bool {
		if !ended(g) {
			return false
		}
		r.loaded.Put(g, &g.loadedAt, false)
		g.roster = nil
		return true
	})
}

// inFlight is the number of messages at other routers without an outcome, up to limit.
func (r *roster) inFlight(limit int) (n int) {
	for g := range r.loaded.All {
		load := int(g.load.Load())
		if n += load; n >= limit {
			return limit
		}
		r.loaded.Put(g, &g.loadedAt, load > 0)
	}
	return n
}
