package links

import (
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/links/settle"
)

// A binding says to which links a Delivery goes.
type binding struct {
	bound      bool          // destinations are known
	streamLost bool          // a shared subscription has lost the stream, so the tally is not accepted (topic_loss.go)
	unwanted   int32         // shares that matched no filter, if the delivery is a single message
	tallied    atomic.Uint64 // of a branch: a bit for each message whose outcome its parent has
	copies     []*Copy
	tally      tally
	tallies    *runTallies // nil unless it is an unsettled run that has been forked
}

// bind binds c, the only copy.
func (d *Delivery) bind(c *Copy, by *transport.Conn) {
	switch {
	case c.keep != settle.KeepNot:
		if d.needsCompacting(c.keep) {
			d.Compact()
		}
		d.Content.Attach(2)
		c.kept = d.Content.Size()
		c.countKept(c.kept)
	case c.isContentReader():
		d.Content.Attach(1)
	}
	d.mu.Lock()
	c.charge(d.Content.Size())
	if !d.singleFrame && c.to == c.outlet.link && !d.Complete() {
		c.incomplete = true
		if alone := c.outlet.partial.Add(1) == 1; alone && d.part != nil && !c.outlet.leadsToRouter() {
			d.part.step(queuedFirst, by) // only complete messages are in front of it
		}
	}
	d.copies = append(d.copies[:0], c)
	d.bound = true
	d.mu.Unlock()
	d.tellBound(by)
}

// tellBound tells the sender's link, which may be held until then, that the message has
// a destination, or needs none.
func (d *Delivery) tellBound(by *transport.Conn) {
	if !d.singleFrame {
		d.from.post(by, postBound)
	}
}

// unbind is called when the only copy has been given back.
func (d *Delivery) unbind(by *transport.Conn) {
	d.mu.Lock()
	d.copies = d.copies[:0]
	d.bound = false
	d.mu.Unlock()
	if d.part != nil {
		d.part.cameBack(by)
	}
}
