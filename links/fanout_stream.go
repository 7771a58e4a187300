package links

import (
	"sync/atomic"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// This file fans out a streamed message at a multicast address. A streamed message is one that is forwarded before it is
// complete, or a very large one. Like any message with several destinations, it is forked into shares, one reference to the
// Delivery for each destination. A message that is not streamed gets a Copy (an outgoing delivery) only when a destination
// is ready for it (fanout.go). A streamed message gets all its copies at once, because each copy must be charged for new
// bytes as they arrive, and must be able to pause the incoming link.
//
// An outgoing link does not limit how many such copies wait for it. The address therefore counts the message towards its own
// watermarks (the limits at which it withholds credit from senders), from Destination.CountStream until
// Address.Spread. If the counting has begun, Spread is called once, when every copy has been written or dropped and the
// copies on stream links (separate links for streamed messages) to next hops have their outcomes.
//
// In this file, by is the connection whose lock the caller holds; it may be nil.

// streamCopies is the fan-out state of a streamed message. Its fields are written under Delivery.mu, except for open.
type streamCopies struct {
	open   atomic.Int32 // number of copies for whose sake the address still counts the message
	counts bool         // the address has begun to count the message
	made   bool         // BindAll has been called
	away   bool         // at least one copy goes to a next hop on a stream link (Copy.streamsAway)
	bytes  int64        // bytes that the address counts for the message; -1 after the counting has ended
}

// Copy creates the copy of the streamed message d for this Outlet (egress queue), to be passed to BindAll. It returns nil if
// no link to the next router is available now.
func (o *Outlet) Copy(d *Delivery, by *transport.Conn) *Copy {
	s := o.chooseLink(d, by)
	if s == nil {
		return nil
	}
	c := copyPool.Get().(*Copy)
	o.initShareCopy(c, d, s)
	c.relay()
	c.park()
	return c
}

// park records that the copy waits at its address and is in no link's queue, until unpark is called. Only a copy for the
// outlet's own link is counted: its bytes may keep the outlet over its high watermark although the link has nothing to send
// (Outlet.starving).
func (c *Copy) park() {
	c.parked = c.to == c.outlet.link
	if c.parked {
		c.outlet.parked.Add(1)
	}
}

func (c *Copy) unpark() {
	if c.parked {
		c.parked = false
		c.outlet.parked.Add(-1)
	}
}

// BindAll forks a streamed message into n shares, and gives one to each copy. The slice holds exactly n copies, and any
// number of nil entries, which are skipped. BindAll takes over the caller's reference to d. The caller holds the lock of the
// sender's connection.
func (d *Delivery) BindAll(copies []*Copy, n int, by *transport.Conn) {
	d.Fork(n)
	d.from.countCopies(d, by)
	d.mu.Lock()
	st := &d.stream
	st.open.Store(int32(n))
	st.made = true
	size := d.Content.Size()
	for _, c := range copies {
		if c != nil {
			c.charge(size)
			d.copies = append(d.copies, c)
			st.away = st.away || c.streamsAway()
		}
	}
	d.mu.Unlock()
	if !d.AwaitsOrder() {
		d.countStream()
	}
	d.tellBound(by)
}

// countStream makes the address count the message towards its watermarks. It does nothing before BindAll, or if the counting
// has begun or ended already. It is not called while the routers are still agreeing on the message's order
// (stream_order.go): the address could otherwise withhold the credit that another streamed message needs for the first round
// of that agreement.
func (d *Delivery) countStream() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if st := &d.stream; st.made && !st.counts && st.bytes >= 0 {
		st.bytes = d.Content.Size()
		st.counts = true
		d.copies[0].outlet.to.CountStream(st.bytes)
	}
}

// Replace returns a new copy of a streamed message in place of c, which is suspended, or has come back unsent because its link
// has ended. It returns nil, and leaves c unchanged, if no other link is available now or the state of c allows no replacement.
func (o *Outlet) Replace(c *Copy, by *transport.Conn) *Copy {
	if !c.allows(replaced) {
		return nil
	}
	n := o.Copy(c.d, by)
	if n == nil {
		return nil
	}
	c.passShareTo(n, by)
	return n
}

// SuspendedCopy is Copy for a message that waits at its address for a link to the next router. The outlet must have a link of
// its own, which may have ended. The copy must be replaced (Replace) before it is added to an outlet. Meanwhile it has its own
// account, which pauses the sender of an incomplete message as the account of a stream link would.
func (o *Outlet) SuspendedCopy(d *Delivery) *Copy {
	c := copyPool.Get().(*Copy)
	o.initShareCopy(c, d, o.link)
	c.suspended = true
	c.account = new(account)
	c.account.budget.High, c.account.budget.Low = o.account.budget.High, o.account.budget.Low
	return c
}

// Suspend returns a suspended copy in place of c, which is in no link's queue, and whose outlet has a link of its own.
func (c *Copy) Suspend(by *transport.Conn) *Copy {
	if c.suspended || !c.allows(replaced) {
		return c
	}
	n := c.outlet.SuspendedCopy(c.d)
	c.passShareTo(n, by)
	return n
}

// Suspended reports whether the copy has no link (SuspendedCopy).
func (c *Copy) Suspended() bool { return c.suspended }

// passShareTo ends c, which has not been begun, and gives its share of the message to the new copy n. The caller holds the lock
// of the address and checks for room itself, so the address is not notified.
func (c *Copy) passShareTo(n *Copy, by *transport.Conn) {
	d := c.d
	c.outlet.flags.set(outletStarved, false)
	c.step(replaced)
	c.unpark()
	c.uncharge(by)
	c.account.letGo(d.from, by)
	c.releaseStreamLink(false, by)
	d.mu.Lock()
	n.charge(d.Content.Size())
	d.copies = append(d.copies, n)
	d.mu.Unlock()
	c.dropOut(by)
}

// Forget ends, with the given outcome, a copy that is not in the queue of any link.
func (c *Copy) Forget(by *transport.Conn, outcome messaging.DeliveryState) {
	c.unpark()
	c.end(by, forgotten, &outcome)
}

// grow adds n newly arrived bytes to the size that the address counts, and reports whether it has done so. It does nothing
// if the address is not counting the message. The caller holds Delivery.mu.
func (st *streamCopies) grow(n int64) bool {
	if !st.counts || st.bytes < 0 {
		return false
	}
	st.bytes += n
	return true
}

// streamsAway reports whether the copy goes to a next hop on a stream link. That router may buffer much of the message after
// it has been written, so the address counts such a copy until its outcome arrives.
func (c *Copy) streamsAway() bool { return c.outlet.hop != nil && c.to.stream }

// uncountStream records that the address no longer needs to count the message for this copy. After the last copy it ends the
// counting with Address.Spread. It does nothing for a delivery that was not forked by BindAll.
func (c *Copy) uncountStream(by *transport.Conn) {
	d := c.d
	if !d.stream.made || d.stream.open.Add(-1) != 0 {
		return
	}
	d.mu.Lock()
	bytes := d.stream.bytes
	counted := d.stream.counts
	d.stream.bytes = -1
	d.mu.Unlock()
	if counted {
		d.address.Spread(bytes, by)
	}
}
