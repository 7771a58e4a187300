package admission

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/address/subscription"
	"sluice/router/forward"
)

// An exclusive subscription has one worker at a time, at whichever router. A second link takes the place of the first (§2.6.1), so
// that a client can reconnect before the router has noticed the loss of its connection. A client that has asked to be the sole
// connection of its container, as JMS clients do, is refused instead.

const (
	// seatPatience is how long the attach of an exclusive worker waits for the previous worker to leave.
	seatPatience = 2 * time.Second
	// seatInterval is how often it checks.
	seatInterval = 20 * time.Millisecond
)

var errSeatTaken = amqp.Errorf(amqp.CondResourceLocked,
	"another connection with the same client ID is using this durable subscription; close it, or give each connection its own client ID. "+
		"If that connection is dead, try again after its idle timeout, when the router drops it")

// awaitsSeat postpones the attach of an exclusive worker while its subscription has another one, and reports whether it has.
func (c *Client) awaitsSeat(r *Request) bool {
	if s := r.subscription; s == nil || s.member.Kind != subscription.Exclusive {
		return false
	}
	conn := r.Endpoint.Conn()
	steals := !conn.Quirks().JMS
	if c.seat(r, steals, false) == forward.SeatFree {
		return false
	}
	if _, err := c.compile(r); err != nil { // a link that will be refused must not displace the worker
		return false
	}
	c.seat(r, steals, steals)
	var timer transport.Timer
	deadline := time.Now().Add(seatPatience)
	var check func()
	check = func() {
		switch seat := c.seat(r, steals, false); {
		case seat != forward.SeatFree && time.Now().Before(deadline):
			timer.Set(conn, seatInterval, check)
		case seat == forward.SeatTaken && !steals:
			r.Answer(nil, nil, errSeatTaken)
		default:
			c.answerReceiver(r)
		}
	}
	timer.Set(conn, seatInterval, check)
	r.Endpoint.Withdrawn(func(transport.CloseCause) { timer.Stop() })
	return true
}

// seat calls forward.Address.Seat for the subscriptions with the name and topic of the request, whatever their filters, and returns
// the worst result.
func (c *Client) seat(r *Request, steals, claim bool) (worst forward.Seat) {
	s := &r.subscription.Spec
	for _, other := range c.namesakes(r.conn, s) {
		if a := c.router.hidden(&other); a != nil && other.Address == s.Address {
			worst = max(worst, a.Seat(steals, claim))
		}
	}
	return worst
}
