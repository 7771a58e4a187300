package links

// A branch is a message that has come once and goes to another address, too. It is a Delivery
// by itself, which shares the bytes of the first one, and grows with it. Nobody waits for its
// outcome, unless the message forks (fork.go). But it counts at the sender's link until it has left,
// so that what one of the addresses does not take costs the sender credit.

// Reach notes that the message gets to an address, itself or as a branch. It returns false if it
// has been there. It is called under the lock of the sender's connection, and concerns the branches
// that are made after it.
func (d *Delivery) Reach(address string) bool {
	if d.reached == nil {
		d.reached = make(map[string]struct{})
	}
	n := len(d.reached)
	d.reached[address] = struct{}{}
	return len(d.reached) > n
}

// Reached tells whether anybody has called Reach for the message or what it is a branch of.
func (d *Delivery) Reached() bool { return d.reached != nil }

// Branch returns the message for another address. For routers it enters the network here,
// once more. It is called under the lock of the sender's connection, before the message is
// forwarded.
func (d *Delivery) Branch(to string, phase byte) *Delivery {
	d.branched = true
	b := d.branch(presettledHere)
	b.reenter(to, phase)
	return b
}

// reenter gives the message another address, and has it enter the network here.
func (d *Delivery) reenter(to string, phase byte) {
	d.to, d.reentered = append(d.to[:0], to...), true
	d.notes.hasTo, d.notes.phase, d.notes.kept = true, phase, false
	d.notes.hasFrom, d.notes.passed, d.notes.hops = false, span{}, 0
}

// branch returns a settled delivery with the bytes and the envelope of d.
func (d *Delivery) branch(p presettled) *Delivery {
	r, refs := d.from, int32(1)
	grows := !d.whole && !d.Complete()
	if grows {
		refs++ // for r.current
	}
	b := newDelivery(r, d.id, true, refs)
	b.Arrived, b.whole, b.reached, b.presettled = d.Arrived, d.whole, d.reached, p
	b.n, b.largest, b.varies = d.n, d.largest, d.varies
	to := append(b.to[:0], d.to...)
	b.envelope = d.envelope
	b.to = to
	d.Content.Share(&b.Content)
	size := b.Content.Size()
	if d.onePlace {
		b.offLink.Store(true)
	}
	r.open.Add(b.places(b.n))
	r.bytes.Add(size)
	if !b.whole || b.n > 1 {
		b.counted.Store(size)
	}
	if grows {
		r.current.branches = append(r.current.branches, b)
	}
	return b
}
