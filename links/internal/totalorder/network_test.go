package totalorder

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// A network runs streams over random trees of routers. Its steps happen in any order, but for those of one queue.
type network struct {
	t       *testing.T
	seed    uint64
	random  *rand.Rand
	routers [][]*address
	nodes   []*node
	busy    []*queue
}

type queue struct{ steps []func() }

type address struct {
	Turnstile[*node]
	passed []*node
}

// A node is a stream at one router.
type node struct {
	*Stream[*node]
	net      *network
	parent   *node
	next     []*node
	up, down queue // the link from the parent

	tickets   map[*address]*Ticket[*node]
	addresses []*address // that it has entered
	unplaced  int
	passed    int
	dropped   bool // its link is lost
}

func (n *network) send(q *queue, step func()) {
	if q.steps = append(q.steps, step); len(q.steps) == 1 {
		n.busy = append(n.busy, q)
	}
}

func (n *network) later(step func()) { n.send(new(queue), step) }

func (n *network) step() {
	i := n.random.IntN(len(n.busy))
	q := n.busy[i]
	step := q.steps[0]
	if q.steps = q.steps[1:]; len(q.steps) == 0 {
		n.busy = slices.Delete(n.busy, i, i+1)
	}
	step()
}

// addStream makes a tree of some of the routers.
func (n *network) addStream(id uint64) (tree []*node) {
	for _, router := range n.random.Perm(len(n.routers))[:1+n.random.IntN(len(n.routers))] {
		v := &node{net: n, tickets: map[*address]*Ticket[*node]{}}
		if len(tree) > 0 {
			v.parent = tree[n.random.IntN(len(tree))]
			v.parent.next = append(v.parent.next, v)
		}
		v.Stream = NewStream[*node](v, id, v.parent == nil)
		for _, a := range n.routers[router] {
			if n.random.IntN(4) > 0 {
				v.addresses = append(v.addresses, a)
			}
		}
		v.unplaced = len(v.addresses)
		tree = append(tree, v)
	}
	n.nodes = append(n.nodes, tree...)
	n.later(tree[0].arrive)
	return tree
}

func (v *node) arrive() {
	for _, next := range v.next {
		v.net.later(next.arrive)
	}
	for _, a := range v.addresses {
		v.net.later(func() {
			if v.unplaced--; v.State() != Ended {
				v.tickets[a] = &Ticket[*node]{Holder: v, ID: v.ID()}
				a.Enter(v.tickets[a])
				v.Review(0)
			}
		})
	}
	v.Review(0)
}

func (v *node) Survey() Parts[*node] { return Parts[*node]{Next: v.next, Waiting: v.unplaced > 0} }

func (v *node) Bid() (number uint64) {
	for a, k := range v.tickets {
		number = max(number, a.Bid(k))
	}
	return number
}

func (v *node) Commit(number uint64) {
	for _, a := range v.addresses {
		a.Commit(v.tickets[a], number)
		v.net.serve(a)
	}
}

func (v *node) Up(g Signal) {
	v.net.send(&v.up, func() {
		if slices.Contains(v.parent.next, v) {
			v.parent.FromNext(v, g, 0)
		}
	})
}

func (v *node) Down(to *node, g Signal) {
	v.net.send(&to.down, func() {
		if !to.dropped {
			to.FromPrevious(g, 0)
		}
	})
}

func (v *node) Cut(*node) { v.net.t.Fatalf("seed %d: stream %d cuts a router off", v.net.seed, v.ID()) }
func (v *node) Abort()    { v.net.t.Fatalf("seed %d: stream %d is aborted", v.net.seed, v.ID()) }

// serve lets the streams pass that are due.
func (n *network) serve(a *address) {
	n.later(func() {
		if k := a.Due(); k != nil {
			a.Use(k)
			a.passed = append(a.passed, k.Holder)
			k.Holder.passed++
			n.serve(a)
		}
	})
}

func (v *node) end() {
	v.End()
	for _, a := range v.addresses {
		if k := v.tickets[a]; k != nil {
			a.Leave(k)
			v.net.serve(a)
		}
	}
}

// dropOut loses the link from the parent. The two ends notice in either order, and so do the routers behind.
func (v *node) dropOut() {
	if v.dropped {
		return
	}
	v.dropped = true
	v.net.later(func() {
		v.parent.next = slices.DeleteFunc(v.parent.next, func(o *node) bool { return o == v })
		v.parent.Review(0)
	})
	v.net.later(func() {
		v.end()
		for _, next := range v.next {
			next.dropOut()
		}
	})
}

// endEarly completes the stream at the first router that lacks some of it, on a random way down from v.
// The routers behind that one may still wait for long.
func (v *node) endEarly() {
	if v.State() != Ended {
		v.end()
	} else if len(v.next) > 0 {
		v.next[v.net.random.IntN(len(v.next))].endEarly()
	}
}

func (v *node) lost() bool { return v.dropped || v.parent != nil && v.parent.lost() }

func (v *node) hasPassed() bool {
	return v.lost() || v.State() == Ended || v.State() == Numbered && v.passed == len(v.addresses)
}

// isBehind reports whether a receiver is still busy with a stream that has passed before this one.
func (v *node) isBehind(early map[uint64]bool) bool {
	busy := func(o *node) bool { return o.State() != Ended && !early[o.ID()] && !o.lost() }
	return !v.lost() && !early[v.ID()] && slices.ContainsFunc(v.addresses, func(a *address) bool {
		return slices.ContainsFunc(a.passed[:max(slices.Index(a.passed, v), 0)], busy)
	})
}

// run returns the ids of the streams that have ended early. The others end once they are first everywhere.
func (n *network) run(trees [][]*node, faults int) (early map[uint64]bool) {
	early = map[uint64]bool{}
	for len(n.busy) > 0 {
		n.step()
		if faults > 0 && n.random.IntN(25) == 0 {
			faults--
			if v := n.nodes[n.random.IntN(len(n.nodes))]; !v.Root() {
				v.dropOut()
			} else {
				early[v.ID()] = true
				v.endEarly()
			}
		}
		trees = slices.DeleteFunc(trees, func(tree []*node) bool {
			if slices.ContainsFunc(tree, func(v *node) bool { return !v.hasPassed() || v.isBehind(early) }) {
				return false
			}
			for _, v := range tree {
				if !early[v.ID()] && !v.lost() && v.number != tree[0].number {
					n.t.Fatalf("seed %d: stream %d has the numbers %d and %d", n.seed, v.ID(), v.number, tree[0].number)
				}
				n.later(v.end)
			}
			return true
		})
	}
	for _, tree := range trees {
		n.t.Fatalf("seed %d: stream %d has not passed everywhere", n.seed, tree[0].ID())
	}
	return early
}

// wantOneOrder checks that some order of the streams agrees with that at each address.
func (n *network) wantOneOrder(early map[uint64]bool) {
	after := map[uint64][]uint64{}
	for _, a := range slices.Concat(n.routers...) {
		if len(a.tickets) > 0 || a.clock != 0 {
			n.t.Fatalf("seed %d: an idle turnstile has %d tickets, and its clock is at %d", n.seed, len(a.tickets), a.clock)
		}
		passed := slices.DeleteFunc(a.passed, func(v *node) bool { return early[v.ID()] || v.lost() })
		for i := 1; i < len(passed); i++ {
			after[passed[i].ID()] = append(after[passed[i].ID()], passed[i-1].ID())
		}
	}
	for len(after) > 0 {
		left := len(after)
		maps.DeleteFunc(after, func(_ uint64, earlier []uint64) bool {
			return !slices.ContainsFunc(earlier, func(id uint64) bool { return after[id] != nil })
		})
		if len(after) == left {
			n.t.Fatalf("seed %d: these streams have each passed after others of them: %v", n.seed, after)
		}
	}
}

// Every stream gets its number and passes, and all turnstiles agree on the order. A stream that is complete
// at its root blocks nobody there, so it need not keep its place.
func TestRandomTrees(t *testing.T) {
	for seed := range uint64(4000) {
		n := &network{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0))}
		for range 1 + n.random.IntN(6) {
			n.routers = append(n.routers, []*address{{}, {}})
		}
		var trees [][]*node
		for _, id := range n.random.Perm(2 + n.random.IntN(5)) {
			trees = append(trees, n.addStream(uint64(id)+1))
		}
		n.wantOneOrder(n.run(trees, int(seed%5)))
	}
}
