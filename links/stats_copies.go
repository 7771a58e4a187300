package links

import "sync/atomic"

// A message for several destinations is counted in two ways. Each copy counts with its own fate, which metrics and problems need. The
// message also counts once, at the router where it has entered the network, with the fate that its sender is told. That makes the
// outcomes of an address add up to the messages sent. A failed copy that does not decide the fate of its message is a lost copy.
//
// The original Delivery collects the fates of its copies, and counts its messages when its last reference is released.

// copyCounts is the part of a Balance that an address without copies does not need.
type copyCounts struct {
	// extra is the number of copies beyond the messages that have entered the network here. It includes messages that a previous
	// router has sent settled, until they are delivered.
	extra atomic.Int64
	// countedUpstream is the number of messages that a previous router has already counted as delivered, because it sent them
	// settled. That many successful deliveries are cancelled here, so that none is counted twice.
	countedUpstream atomic.Int64

	copies, messages successes // the messages are those that have been forked
}

// ensureCopies returns the counters of copies, and allocates them on first use.
func (b *Balance) ensureCopies() *copyCounts {
	if b.copies.Load() == nil {
		b.copies.CompareAndSwap(nil, new(copyCounts))
	}
	return b.copies.Load()
}

// enterCopies counts n further copies, or cancels them if n is negative.
func (b *Balance) enterCopies(n int) {
	if n != 0 {
		b.ensureCopies().extra.Add(int64(n))
	}
}

// endCopies counts the fate f for n copies that have been counted as entered before.
func (b *Balance) endCopies(f Fate, n uint64) {
	switch {
	case n == 0:
	case f.Delivered():
		b.ensureCopies().copies.add(f, n)
	default:
		b.ensureFailures().copies[f].Add(n)
		b.noteFailure(f)
	}
}

// endForked counts the fate f for n messages whose copies are counted by endCopies.
func (b *Balance) endForked(f Fate, n uint64) {
	switch {
	case n == 0:
	case f.Delivered():
		b.ensureCopies().messages.add(f, n)
	default:
		b.ensureFailures().messages[f].Add(n)
	}
}

// countIfLost is called for n copies whose fate f is not that of their messages.
func (b *Balance) countIfLost(f Fate, n uint64) {
	if !f.Delivered() && f != FateDiscarded {
		b.ensureFailures().lostCopies.Add(n)
	}
}

// addLostCopies counts n copies that come in and fail at once.
func (b *Balance) addLostCopies(f Fate, n uint64) {
	b.enterCopies(int(n))
	b.countIfLost(f, n)
	b.endCopies(f, n)
}

// cancelCountedUpstream handles n successful deliveries. It cancels as many of them as previous routers have already
// counted, and returns the number of the remaining ones, which the caller counts here.
func (b *Balance) cancelCountedUpstream(n int32) int32 {
	c := b.ensureCopies()
	for {
		counted := c.countedUpstream.Load()
		k := min(counted, int64(n))
		if k == 0 {
			return n
		}
		if c.countedUpstream.CompareAndSwap(counted, counted-k) {
			c.extra.Add(-k)
			return n - int32(k)
		}
	}
}

// countedOriginal returns the forked delivery that counts message i of d as a message, and its index there. It returns nil if another
// router counts that message, or if d has outlived its original.
func (d *Delivery) countedOriginal(i int32) (*Delivery, int32) {
	o := d
	for o != nil && o.isCopy {
		o, i = o.shareOrigin(i)
	}
	if o == nil || o.balance != d.balance || !o.collectsFates() {
		return nil, 0
	}
	return o, i
}

// collectsFates reports whether d is a forked original that has entered the network here.
func (d *Delivery) collectsFates() bool {
	return d.Shares() > 0 && !d.isCopy && d.balance != nil && d.upstream == upstreamNothing
}

// collectFate passes the fate of n copies, from index at on, to their original. It returns false if they have none.
func (d *Delivery) collectFate(at, n int32, f Fate) bool {
	o, first := d.countedOriginal(at)
	switch {
	case o == nil:
		return false
	case f.Delivered():
		if f == FateAccepted && !o.hasFlag(copyAccepted) {
			o.flags.Or(copyAccepted)
		}
		if bits := uint64(1<<n-1) << first; o.delivered.Load()&bits != bits {
			o.delivered.Or(bits)
		}
		return true
	case d.isIgnoredRejection(f, o):
		f = FateDropped
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := first; i < first+n; i++ {
		o.holdFailureLocked(i, f)
	}
	return true
}

// isIgnoredRejection reports whether f is a live subscriber's rejection, which the sender of the original o is not told because named
// subscriptions get the message too.
func (d *Delivery) isIgnoredRejection(f Fate, o *Delivery) bool {
	return f == FateRejected && !d.shared && o.hasFlag(hasJobs)
}

// heldFailureLocked returns the strongest failure among the copies of message i. FateDiscarded stands for a message that has been
// counted already, because no copy was wanted.
func (d *Delivery) heldFailureLocked(i int32) *heldFate {
	if d.n == 1 {
		return &d.strongest
	}
	return &d.missedShares()[i].strongest
}

// holdFailureLocked keeps the stronger of f and the held failure of message i, and counts the other one as a lost copy.
func (d *Delivery) holdFailureLocked(i int32, f Fate) {
	held, other := d.heldFailureLocked(i), heldFate{fate: f, isSet: true}
	if !d.hasFlag(messagesCounted) && (!held.isSet || f > held.fate) {
		*held, other = other, *held
	}
	if other.isSet {
		d.balance.countIfLost(other.fate, 1)
	}
}

// countMessagesLocked counts the messages of a delivery that collects fates, unless it has done so before. The last Release needs no
// lock to call it.
func (d *Delivery) countMessagesLocked() {
	if d.flags.Or(messagesCounted)&messagesCounted != 0 {
		return
	}
	b, delivered := d.balance, d.delivered.Load()
	var successes uint64
	for i := range d.n {
		var failure heldFate
		if d.n == 1 || d.missed != nil {
			failure = *d.heldFailureLocked(i)
		}
		switch {
		case delivered>>i&1 != 0 && failure.fate != FateRejected:
			successes++
			b.countIfLost(failure.fate, 1)
		case !failure.isSet: // all its copies have been cancelled
			b.enterCopies(1)
			b.cancelled.Add(1)
		case failure.fate != FateDiscarded:
			b.endForked(failure.fate, 1)
		}
	}
	if d.hasFlag(copyAccepted) {
		b.endForked(FateAccepted, successes)
	} else {
		b.endForked(FatePresettled, successes)
	}
}

// countWithoutAbstainers counts a message that has been accepted without waiting for all its copies (Abstain).
func (d *Delivery) countWithoutAbstainers() {
	if d.hasFlag(hasAbstainer) && d.collectsFates() && d.delivered.Load() != 0 {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.countMessagesLocked()
	}
}
