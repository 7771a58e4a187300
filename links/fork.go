package links

import (
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// A fork is a message that goes on only as branches (branch.go), each with an outcome. The parent
// stays in the table of the sender's session, and tallies these like those of multicast copies.
// It keeps its bytes, and its place on the link, until the last branch has been made.
type fork struct {
	parent  *Delivery   // of a branch, which holds a reference to it
	slot    int32       // in parent.branches; guarded by parent.mu
	tallied atomic.Bool // the parent has its outcome

	onePlace bool // its branches take no places on the link, and it keeps its own until they have ended
	forked   bool
	unmade   atomic.Int32 // branches that are still to come
	branches []*Delivery  // those that exist, without references; guarded by mu
}

// A branchWatcher is an Address that hears, under any lock, when a branch has freed its memory.
type branchWatcher interface{ BranchEnded() }

// Forkable reports whether Fork takes the delivery as it is. Outcomes are tallied for single messages.
func (d *Delivery) Forkable() bool { return d.n == 1 || d.presettled == presettledHere }

// Fork announces n calls of NextBranch, and takes the caller's reference. It is called under the lock
// of the sender's connection, instead of forwarding the message. With onePlace, a single pre-settled
// message takes one of the sender's places until all branches have ended, instead of one for each
// until it has left.
func (d *Delivery) Fork(n int, onePlace bool) {
	d.branched, d.forked, d.onePlace = true, true, onePlace
	d.unmade.Store(int32(n))
	d.mu.Lock()
	d.tally.left, d.tally.open, d.bound = n, n, true
	d.mu.Unlock()
}

// NextBranch returns a branch with the address of the message. Those of a complete message may be made
// at any time, concurrently; others at once.
func (d *Delivery) NextBranch(by *transport.Conn) *Delivery {
	b := d.branch(d.presettled)
	b.parent, b.Provenance = d, d.Provenance
	d.retain(1)
	d.from.holder().Charge(deliveryBytes)
	d.mu.Lock()
	b.slot, d.branches = int32(len(d.branches)), append(d.branches, b)
	if !d.Settled() {
		b.state.Store(uint32(deliveryUnsettled))
	}
	d.mu.Unlock()
	if d.unmade.Add(-1) == 0 {
		d.Content.Discard()
		places := d.places(d.n)
		if d.onePlace {
			places = 0
		}
		d.from.countDeparted(by, places, d.uncount())
		d.Release()
	}
	return b
}

// endFork is for the last Release of a parent.
func (d *Delivery) endFork() {
	if d.onePlace {
		d.from.countDeparted(nil, d.places(1), 0)
	}
	d.forked, d.onePlace = false, false
}

// leaveParent is for the last Release of a branch.
func (d *Delivery) leaveParent() {
	p := d.parent
	p.mu.Lock()
	n := len(p.branches) - 1
	last := p.branches[n]
	p.branches[d.slot], last.slot = last, d.slot
	p.branches[n], p.branches = nil, p.branches[:n]
	p.mu.Unlock()
	d.parent = nil
	d.tallied.Store(false)
	d.from.holder().Charge(-deliveryBytes)
	if a, ok := d.address.(branchWatcher); ok {
		a.BranchEnded()
	}
	p.Release()
}

// settleBranches tells the branches that nobody waits for their outcomes any more.
func (d *Delivery) settleBranches(e deliveryEvent) {
	var live []*Delivery
	d.mu.Lock()
	tell := e == settledBySender || e == senderGone && d.tally.open > 0
	for _, b := range d.branches {
		b.state.Store(uint32(deliverySettled))
		if tell && b.tryRetain() {
			live = append(live, b)
		}
	}
	d.mu.Unlock()
	for _, b := range live {
		b.mu.Lock()
		told := b.tally.told()
		b.mu.Unlock()
		if told || e == settledBySender {
			b.settleCopies(b.id, 1)
		}
		b.Release()
	}
}

// tryRetain adds a reference, unless the last one has been released.
func (d *Delivery) tryRetain() bool {
	for {
		if n := d.refs.Load(); n == 0 || d.refs.CompareAndSwap(n, n+1) {
			return n > 0
		}
	}
}

// Holder is whose memory the message and its branches count as.
func (d *Delivery) Holder() *buffers.Holder { return d.from.holder() }
