package links

// A branch is a message that has come once and goes to another address, too. It is a Delivery
// by itself, which shares the bytes of the first one, and grows with it. Nobody waits for its
// outcome. But it counts at the sender's link until it has left, so that what one of the
// addresses does not take costs the sender credit.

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
	r, refs := d.from, int32(1)
	d.branched = true
	grows := !d.whole && !d.Complete()
	if grows {
		refs++ // for r.current
	}
	b := newDelivery(r, d.id, true, refs)
	b.Arrived, b.whole, b.reached = d.Arrived, d.whole, d.reached
	text := append(b.to[:0], to...)
	b.envelope = d.envelope
	b.to = text
	b.notes.hasTo, b.notes.phase, b.notes.kept = true, phase, false
	b.notes.hasFrom, b.notes.passed, b.notes.hops = false, span{}, 0
	d.Content.Share(&b.Content)
	size := b.Content.Size()
	r.open.Add(1)
	r.bytes.Add(size)
	if !b.whole {
		b.counted.Store(size)
	}
	if grows {
		r.current.branches = append(r.current.branches, b)
	}
	return b
}
