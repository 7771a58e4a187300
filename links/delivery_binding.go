package links

import (
	"sync/atomic"

	"sluice/amqp/transport"
)

// A binding says to which links a Delivery goes.
type binding struct {
	bound    bool // destinations are known
	copies   []*Copy
	tally    tally
	away     bool         // one of several copies streams to another router (Copy.streamsAway)
	made     int64        // bytes of the copies, which count at the sender's connection
	spread   int64        // bytes that the address counts (Address.Spread); -1 when it does so no more
	unsent   atomic.Int32 // copies that have not been written completely
	spreads  atomic.Int32 // copies for which the address counts the message
	audience atomic.Int32 // copies whose receivers have not left (loss.go)
}

// bind binds c, the only copy.
func (d *Delivery) bind(c *Copy, by *transport.Conn) {
	switch {
	case c.keep != KeepNot:
		d.Compact()
		d.Content.Attach(2)
		c.kept = d.Content.Size()
		d.address.Kept(c.kept)
	case c.reader():
		d.Content.Attach(1)
	}
	d.mu.Lock()
	c.charge(d.Content.Size())
	if !d.whole && c.to == c.outlet.link && !d.Complete() {
		c.partial = true
		c.outlet.partial.Add(1)
	}
	d.copies = append(d.copies[:0], c)
	d.bound = true
	d.mu.Unlock()
	d.tellBound(by)
}

// BindAll binds several copies: n, and any number of nil among them. It takes the caller's
// reference. The copies count at the sender's connection, whose lock is needed while the message grows.
func (d *Delivery) BindAll(copies []*Copy, n int, by *transport.Conn) {
	d.retain(int32(n) - 1)
	d.unsent.Store(int32(n))
	d.spreads.Store(int32(n))
	d.audience.Store(int32(n))
	d.spread = d.Content.Size()
	d.from.makes(d, n, by)
	d.Content.Attach(int32(n))
	d.mu.Lock()
	d.tally.left, d.tally.open = n, n
	size := d.Content.Size()
	for _, c := range copies {
		if c != nil {
			c.charge(size)
			d.copies = append(d.copies, c)
			d.away = d.away || c.streamsAway()
		}
	}
	d.bound = true
	d.mu.Unlock()
	d.tellBound(by)
}

// tellBound tells the sender's link, which may be held until then, that the message has
// a destination, or needs none.
func (d *Delivery) tellBound(by *transport.Conn) {
	if !d.whole {
		d.from.post(by, postBound)
	}
}

// spreadMore adds n bytes to those that the address counts. It returns false, and does not,
// if the message goes one way, or if its last copy has left. It is called under d.mu.
func (d *Delivery) spreadMore(n int64) bool {
	if len(d.copies) == 0 || !d.copies[0].multi || d.spread < 0 {
		return false
	}
	d.spread += n
	return true
}

// spreadOver ends the counting, and returns the bytes.
func (d *Delivery) spreadOver() (n int64) {
	if !d.whole { // else nobody adds to it
		d.mu.Lock()
		defer d.mu.Unlock()
	}
	n, d.spread = d.spread, -1
	return n
}

// unbind is called when the only copy has been given back.
func (d *Delivery) unbind() {
	d.mu.Lock()
	d.copies = d.copies[:0]
	d.bound = false
	d.mu.Unlock()
}
