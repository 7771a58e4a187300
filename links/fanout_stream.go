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
	open  atomic.Int32 // copies for which the address counts the message
	bytes int64        // that it counts; -1 when it does so no more. Guarded by Delivery.mu.
	made  bool         // BindAll has been called
	away  bool         // one of the copies goes to another router (Copy.streamsAway)
}

// Copy makes one of the copies of a stream, for BindAll. It returns nil if there is no way now.
func (o *Outlet) Copy(d *Delivery, by *transport.Conn) *Copy {
	s := o.route(d, by)
	if s == nil {
		return nil
	}
	c := copyPool.Get().(*Copy)
	o.initCopy(c, d, s)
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
	st.bytes, st.made = d.Content.Size(), true
	for _, c := range copies {
		if c != nil {
			c.charge(st.bytes)
			d.copies = append(d.copies, c)
			st.away = st.away || c.streamsAway()
		}
	}
	d.mu.Unlock()
	d.tellBound(by)
}

// Replace returns a copy of a stream that takes the place of c, which has come back because its
// link has gone; nil if there is no way now.
func (o *Outlet) Replace(c *Copy, by *transport.Conn) *Copy {
	d := c.d
	n := o.Copy(d, by)
	if n == nil {
		return nil
	}
	// The caller has the lock of the address, and looks for room by itself.
	o.starved.Store(false)
	// The share of c belongs to the new one.
	c.state = c.state.after(replaced)
	c.unpark()
	c.uncharge(by)
	c.leaveLink(false, by)
	d.mu.Lock()
	n.charge(d.Content.Size())
	d.copies = append(d.copies, n)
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
	if !st.made || st.bytes < 0 {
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
	bytes := d.stream.bytes
	d.stream.bytes = -1
	d.mu.Unlock()
	d.address.Spread(bytes, by)
}
