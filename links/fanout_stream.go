package links

import (
	"sync/atomic"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A stream gets all its copies at once, because each of them has to be charged as the message grows, and
// has to hold the sender. Links do not bound how many such copies they have, so the address counts
// the message towards its marks until the last copy is done with (Address.Spread).
type streamCopies struct {
	open   atomic.Int32 // copies for which the address counts the message
	counts bool         // it has begun to; guarded by Delivery.mu
	made   bool         // BindAll has been called
	away   bool         // one of the copies goes to another router (Copy.streamsAway)
	bytes  int64        // that it counts; -1 when it does so no more. Guarded by Delivery.mu.
}

// Copy makes one of the copies of a stream, for BindAll. It returns nil if there is no way now.
func (o *Outlet) Copy(d *Delivery, by *transport.Conn) *Copy {
	s := o.route(d, by)
	if s == nil {
		return nil
	}
	c := copyPool.Get().(*Copy)
	o.initCopy(c, d, s)
	c.relay()
	c.park()
	return c
}

// park notes that the copy of a stream is in the hands of its address, until unpark.
func (c *Copy) park() {
	if c.parked = c.to == c.outlet.link; c.parked {
		c.outlet.parked.Add(1)
	}
}

func (c *Copy) unpark() {
	if c.parked {
		c.parked = false
		c.outlet.parked.Add(-1)
	}
}

// BindAll forks a stream into n copies, which may have any number of nil among them. It takes the caller's
// reference, and is called under the lock of the sender's connection.
func (d *Delivery) BindAll(copies []*Copy, n int, by *transport.Conn) {
	d.Fork(n, false)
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

// countStream has the address count a stream that has its copies. It does not while the stream awaits its order,
// or it could withhold the credit that another one needs for its first round.
func (d *Delivery) countStream() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if st := &d.stream; st.made && !st.counts && st.bytes >= 0 {
		st.bytes, st.counts = d.Content.Size(), true
		if to, ok := d.copies[0].outlet.to.(RoutedDestination); ok {
			to.CountStream(st.bytes)
		}
	}
}

// Replace returns a copy of a stream that takes the place of c, which has come back because its
// link has gone; nil if there is no way now.
func (o *Outlet) Replace(c *Copy, by *transport.Conn) *Copy {
	if !c.allows(replaced) {
		return nil
	}
	d := c.d
	n := o.Copy(d, by)
	if n == nil {
		return nil
	}
	// The caller has the lock of the address, and looks for room by itself.
	o.starved.Store(false)
	// The share of c belongs to the new one.
	c.step(replaced)
	c.unpark()
	c.uncharge(by)
	c.leaveLink(false, by)
	d.mu.Lock()
	n.charge(d.Content.Size())
	d.copies, c.relayed = append(d.copies, n), false
	d.mu.Unlock()
	return n
}

// Forget drops a copy that is in no queue.
func (c *Copy) Forget(by *transport.Conn, outcome messaging.DeliveryState) {
	c.unpark()
	c.end(by, forgotten, &outcome)
}

// grow adds n bytes to those that the address counts. It returns false, and does not, if the address
// does not count the message. It is called under Delivery.mu.
func (st *streamCopies) grow(n int64) bool {
	if !st.counts || st.bytes < 0 {
		return false
	}
	st.bytes += n
	return true
}

// streamsAway tells whether the next router may hold much of the message after it has
// been written.
func (c *Copy) streamsAway() bool { return c.outlet.hop != nil && c.to.stream }

// uncountStream notes that the address need not count the message for this copy any more.
func (c *Copy) uncountStream(by *transport.Conn) {
	d := c.d
	if !d.stream.made || d.stream.open.Add(-1) != 0 {
		return
	}
	d.mu.Lock()
	bytes, counted := d.stream.bytes, d.stream.counts
	d.stream.bytes = -1
	d.mu.Unlock()
	if counted {
		d.address.Spread(bytes, by)
	}
}
