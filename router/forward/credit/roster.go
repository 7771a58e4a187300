package credit

import (
	"slices"

	"sluice/router/forward/internal/indexed"
)

// A roster holds the ledgers of a Demand, the part of an address that asks other routers for credit. A ledger is the credit
// account with one peer router that has receivers for the address. There may be very many, of which only a few are asked for
// credit at a time. To keep events cheap, each ledger is in one of two states:
//
//   - An engaged ledger is examined at every event. The number of these follows the number of routers that are asked.
//   - A dormant ledger has no credit, no record to send and no answer to wait for. It is only indexed, by router and by
//     cost.
//
// Code must call engage before it changes the credit or the cost of a ledger that may be dormant, or gives it work to do. A
// roster is guarded by the lock of the address.
type roster struct {
	engaged []*LedgerThere            // in the order in which they became engaged
	dormant *dormantLedgers           // nil until more than fewLedgers have been engaged
	loaded  indexed.Set[*LedgerThere] // all ledgers with messages in flight, and some that no longer have any
}

// dormantLedgers indexes the dormant ledgers of a roster. Each of them is in both fields.
type dormantLedgers struct {
	byRouter map[*Router]*LedgerThere
	byCost   []costClass // sorted by path cost, lowest first
}

// A costClass holds the dormant ledgers of one path cost. The first in the heap is the best to ask for credit: the router
// that granted most recently, and among equals the router that was asked longest ago.
type costClass struct {
	cost    uint32
	ledgers indexed.Heap[*LedgerThere]
}

// fewLedgers is the number of ledgers up to which a linear search is used. A roster makes ledgers dormant only while more
// than this number are engaged, since Demand takes the round-trip time from the engaged ledgers.
const fewLedgers = 8

func (r *roster) len() int {
	if r.dormant == nil {
		return len(r.engaged)
	}
	return len(r.engaged) + len(r.dormant.byRouter)
}

// find returns the ledger for a router that has receivers, or nil if there is none. It engages the ledger if it was
// dormant.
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

// engage makes a dormant ledger engaged. It does nothing if the ledger is not dormant.
func (g *LedgerThere) engage() {
	if g.dormantAt == 0 {
		return
	}
	r := g.roster
	r.dormant.class(g.dormantCost).Remove(&g.dormantAt)
	delete(r.dormant.byRouter, g.router)
	r.engaged = append(r.engaged, g)
}

// class returns the heap of the ledgers with the given cost, and creates it if necessary.
func (d *dormantLedgers) class(cost uint32) *indexed.Heap[*LedgerThere] {
	i, found := slices.BinarySearchFunc(d.byCost, cost, func(c costClass, cost uint32) int { return int(c.cost) - int(cost) })
	if !found {
		d.byCost = slices.Insert(d.byCost, i, costClass{cost: cost})
	}
	return &d.byCost[i].ledgers
}

// mayBeDormant reports whether the ledger needs no attention: its router has receivers and may be asked at any time, and
// there is no credit, no pending request and no record to send or to repeat.
func (g *LedgerThere) mayBeDormant(now int64) bool {
	return g.standing == serving && !g.negotiates() && now >= g.askAgain
}

// retire makes the ledgers that need no attention dormant, oldest first, until only fewLedgers are engaged.
func (r *roster) retire(now int64) {
	excess := len(r.engaged) - fewLedgers
	if excess <= 0 {
		return
	}
	if r.dormant == nil {
		r.dormant = &dormantLedgers{byRouter: make(map[*Router]*LedgerThere)}
	}
	r.engaged = slices.DeleteFunc(r.engaged, func(g *LedgerThere) bool {
		if excess == 0 || !g.mayBeDormant(now) {
			return false
		}
		excess--
		g.dormantCost = g.Cost
		r.dormant.byRouter[g.router] = g
		r.dormant.class(g.Cost).Put(g, &g.dormantAt, indexed.Key{-g.gave, g.asked})
		return true
	})
}

// candidates yields the ledgers among which Demand chooses the next router to ask: all engaged ledgers, and the best
// dormant ledger of each path cost up to reach.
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

// forget removes the engaged ledgers for which ended returns true.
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

// inFlight returns the number of messages that were sent to other routers and have no outcome, counting no further than
// limit. It removes the ledgers that it finds without such messages from r.loaded.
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
