package forward

import (
	"hash/maphash"
	"slices"
	"sync"

	"sluice/links"
)

// minGrouped is the smallest batch that is worth grouping.
const minGrouped = 8

// A grouping sorts one batch of an anonymous link by address, so that each address is looked up and
// locked once, and its pre-settled messages form runs. The messages of an address keep their order,
// however they spell it. A nil grouping is empty.
type grouping struct {
	groups    []group
	byAddress map[*Address]int
	// byName caches indexes of groups by the hash of a name. Entries may be stale.
	byName [2048]uint16
}

// A group is the messages for one address.
type group struct {
	address *Address
	batch   []*links.Delivery
}

var (
	groupingPool = sync.Pool{New: func() any { return &grouping{byAddress: map[*Address]int{}} }}
	groupingSeed = maphash.MakeSeed()
)

func (g *grouping) slot(d *links.Delivery) *uint16 {
	return &g.byName[maphash.Bytes(groupingSeed, d.To())%uint64(len(g.byName))]
}

// find returns the group of d; nil if its address has to be looked up.
func (g *grouping) find(d *links.Delivery) *group {
	if g == nil {
		return nil
	}
	if i := int(*g.slot(d)); i < len(g.groups) && sameTarget(g.groups[i].batch[0], d) {
		return &g.groups[i]
	}
	return nil
}

// begin returns the group of a, to which the caller adds d.
func (g *grouping) begin(a *Address, d *links.Delivery) *group {
	i, ok := g.byAddress[a]
	if !ok {
		i = len(g.groups)
		g.groups = slices.Grow(g.groups, 1)[:i+1] // with the memory of an earlier batch
		g.groups[i].address, g.byAddress[a] = a, i
	}
	*g.slot(d) = uint16(i)
	return &g.groups[i]
}

func (g *group) add(batch []*links.Delivery) {
	takesRuns := g.address.multicast == nil && g.address.replies == nil
	for _, d := range batch {
		if n := len(g.batch); n == 0 || !takesRuns || !g.batch[n-1].Merge(d) {
			g.batch = append(g.batch, d)
		}
	}
}

// flush forwards all groups, and leaves g empty.
func (g *grouping) flush(n *Anonymous, r *links.Receiver) {
	if g == nil {
		return
	}
	for i, each := range g.groups {
		n.forwardTo(each.address, r, each.batch)
		clear(each.batch)
		g.groups[i] = group{batch: each.batch[:0]}
	}
	g.groups = g.groups[:0]
	clear(g.byAddress)
}
