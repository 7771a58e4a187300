package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
)

// OutgoingCredit is the credit of a link on which this router sends (§2.6.7). It is
// guarded by the lock of the connection.
type OutgoingCredit struct {
	DeliveryCount amqp.SequenceNo // deliveries that have been begun
	Limit         amqp.SequenceNo // the first delivery that the receiver has not granted
	Drain         bool            // as the receiver's last flow says
	DrainDue      bool            // and it has not been answered
	initial       amqp.SequenceNo
	unconfirmed   unconfirmed
}

// Begin takes the initial-delivery-count that the receiver has been told; the zero value has 0.
func (c *OutgoingCredit) Begin(n amqp.SequenceNo) {
	*c = OutgoingCredit{DeliveryCount: n, Limit: n, initial: n}
}

// Flow takes the receiver's view, and tells whether that says anything of credit.
func (c *OutgoingCredit) Flow(f *frames.Flow) bool {
	if !f.HasLinkCredit {
		return false
	}
	// A receiver that has not seen the initial delivery-count leaves it out.
	from := c.initial
	if f.HasDeliveryCount {
		from = f.DeliveryCount
	}
	c.confirm(from)
	// Serial numbers reach half way round (RFC 1982); more credit than that
	// is as good as that much.
	c.Limit = from + amqp.SequenceNo(min(f.LinkCredit, 1<<31-1))
	if c.Limit.Less(c.DeliveryCount) {
		c.Limit = c.DeliveryCount
	}
	c.Drain, c.DrainDue = f.Drain, f.Drain
	return true
}

// Left is what the receiver will take now.
func (c *OutgoingCredit) Left() int32 { return max(c.Limit.Sub(c.DeliveryCount), 0) }

// Exhaust answers a drain: the credit is used up without deliveries.
func (c *OutgoingCredit) Exhaust() {
	c.DeliveryCount = c.Limit
	c.DrainDue = false
}

// FlowState says this end's view. Available is how many messages wait.
func (c *OutgoingCredit) FlowState(f *frames.Flow, available int) {
	f.HasDeliveryCount, f.DeliveryCount = true, c.DeliveryCount
	f.HasLinkCredit, f.LinkCredit = true, uint32(c.Left())
	f.HasAvailable, f.Available = true, uint32(available)
	f.Drain = c.Drain
}
