package links

import (
	"fmt"

	"sluice/amqp/transport"
)

// This file applies events to the state machines of outgoing deliveries (Copy and controlCopy, with the table in
// copy_states.go) and incoming deliveries (Delivery and controlDelivery, with the table in delivery_states.go). The types
// controlCopy and controlDelivery are for the links of the router's control plane. Not every change of state is an event:
// initial states, and a few changes to deliveries that are derived from others, are assigned directly.
//
// An event that the table forbids is a bug in the router. It leaves the state unchanged, and closes the connection with an
// internal error. The methods step and allows report whether the event is allowed. If it is not, the caller must stop
// without releasing anything; only controlCopy.end goes on, and fails its message. The methods take no lock to change the
// state, so the caller must hold the lock that guards it.

// forbid reports a forbidden event as an internal error, which closes c. It always returns false.
func forbid(c *transport.Conn, event, state fmt.Stringer) bool {
	c.InternalError("event %q is forbidden for %s", event, state)
	return false
}

// next returns the state that follows s after the event e, or copyNever if e is forbidden in s.
func (s copyState) next(e copyEvent) copyState { return copyStates[s%copyStateCount][e%copyEventCount] }

// allows checks e like step, but does not change the state. It is for callers that have work to do before the transition.
func (c *Copy) allows(e copyEvent) bool {
	return c.state.next(e) != copyNever || forbid(c.to.conn, e, c.state)
}

// step moves c to the state that follows e, and reports whether e is allowed.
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
