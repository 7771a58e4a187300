package links

import (
	"fmt"

	"sluice/amqp/transport"
)

// An event that a state table forbids changes nothing and costs the connection. The methods here report whether
// the event is allowed; if not, the caller must release nothing.

func forbid(c *transport.Conn, event, state fmt.Stringer) bool {
	c.InternalError("event %q is forbidden for %s", event, state)
	return false
}

// next is the state that follows e, or copyNever.
func (s copyState) next(e copyEvent) copyState { return copyStates[s%copyStateCount][e%copyEventCount] }

// allows is for callers that have work to do before the step.
func (c *Copy) allows(e copyEvent) bool {
	return c.state.next(e) != copyNever || forbid(c.to.conn, e, c.state)
}

func (c *Copy) step(e copyEvent) bool {
	next := c.state.next(e)
	if next == copyNever {
		return forbid(c.to.conn, e, c.state)
	}
	c.state = next
	return true
}

func (c *controlCopy) step(e copyEvent) bool {
	next := c.state.next(e)
	if next == copyNever {
		return forbid(c.s.ep.Session().Conn(), e, c.state)
	}
	c.state = next
	return true
}

func (d *Delivery) step(e deliveryEvent) bool {
	state := deliveryState(d.state.Load())
	next := deliveryStates[state][e]
	if next == deliveryNever {
		return forbid(d.from.Conn(), e, state)
	}
	d.state.Store(uint32(next))
	return true
}

func (d *controlDelivery) step(e deliveryEvent) bool {
	next := deliveryStates[d.state][e]
	if next == deliveryNever {
		return forbid(d.r.ep.Session().Conn(), e, d.state)
	}
	d.state = next
	return true
}
