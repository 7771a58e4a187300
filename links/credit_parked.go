package links

// A message that waits for an absent receiver may be parked. The watermarks of its address then bound it, and its incoming link gets as
// much more credit and room as the message takes. The link can therefore go on sending to other receivers. The sender's outcome still
// waits, and the memory comes out of a budget of its own (buffers/parked.go).
//
// Three flags of a Delivery record what has to be undone, because its three parts end at different times:
//
//	parkedBytes   its bytes are exempt from the link's byte budget, until they stop counting there
//	parkedSlots   its messages are exempt from the link's capacity, until they are settled or, if pre-settled, have left
//	parkedMemory  it counts in the budget for parked messages, until it is released

// maxParkedBytes bounds Receiver.parkedBytes, so that it fits into 31 bits.
const maxParkedBytes = 1 << 30

// IsParked reports whether Park has succeeded.
func (d *Delivery) IsParked() bool { return d.hasFlag(parkedMemory) }

// Park parks a complete message of a client, or a run, if memory allows. It reports whether the delivery is parked. The caller holds
// the lock of an address at which d, or a share of it, waits.
func (d *Delivery) Park() bool {
	r := d.from
	switch {
	case d.IsParked():
		return true
	case r.ep == nil, r.peer.Broker, r.transit, d.cutThrough, d.OffLink(), d.posting != nil:
		return false
	case int64(r.parkedBytes.Load())+d.Size() > maxParkedBytes, !r.holder().MayPark(d.parkedSize()):
		return false
	}
	d.mu.Lock()
	first := d.flags.Or(parkedMemory)&parkedMemory == 0 // another address may have a share
	if first {
		r.holder().Charge(int64(d.n) * deliveryBytes) // in place of Receiver.weigh
		r.holder().CountParked(d.parkedSize() + int64(d.overhead))
		if d.hasFlag(rationed) {
			r.countFanOut(-int64(d.overhead))
		}
		d.endKeepingApart()
	}
	d.mu.Unlock()
	if first {
		d.exemptFromLink()
		r.Needed(nil)
	}
	return true
}

// parkedSize returns the memory of a parked delivery, apart from its shares.
func (d *Delivery) parkedSize() int64 { return d.chargedBytes() + int64(d.n)*deliveryBytes }

// exemptFromLink exempts the bytes and credit slots that the delivery takes from its link. The slots of an unsettled branch belong to
// the delivery that it is derived from.
func (d *Delivery) exemptFromLink() {
	r := d.from
	if d.hasLinkBytes() {
		r.parkedBytes.Add(int32(d.Size()))
		d.flags.Or(parkedBytes)
	}
	owner := d
	for owner.presettled != presettledHere && owner.parent != nil {
		owner = owner.parent
	}
	hasSlots := !owner.Settled() || d.creditSlots(1) > 0
	if hasSlots && owner.flags.Or(parkedSlots)&parkedSlots == 0 {
		r.parkedSlots.Add(owner.n)
	}
}

// hasLinkBytes reports whether some bytes of d count against the byte budget of its link.
func (d *Delivery) hasLinkBytes() bool {
	if d.singleFrame && d.n == 1 {
		return !d.linkBytesReleased
	}
	return d.linkBytes.Load() != 0
}

// unpark undoes those of the given parts that are in effect.
func (d *Delivery) unpark(parts uint32) {
	if d.hasFlag(parts) {
		d.unparkParts(parts)
	}
}

func (d *Delivery) unparkParts(parts uint32) {
	r := d.from
	parts &= d.flags.And(^parts)
	if parts&parkedBytes != 0 {
		r.parkedBytes.Add(-int32(d.Size()))
	}
	if parts&parkedSlots != 0 {
		r.parkedSlots.Add(-d.n)
	}
	if parts&parkedMemory != 0 {
		r.holder().CountParked(-d.parkedSize())
		r.holder().Charge(-int64(d.n) * deliveryBytes)
	}
}

// usedSlots returns how many messages count against the capacity of the link.
func (r *Receiver) usedSlots() int64 { return max(r.open.Load()-int64(r.parkedSlots.Load()), 0) }

// usedBytes returns how many bytes count against the byte budget of the link.
func (r *Receiver) usedBytes() int64 { return max(r.bytes.Load()-int64(r.parkedBytes.Load()), 0) }
