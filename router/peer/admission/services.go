package admission

import (
	"bytes"

	"sluice/amqp"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/forward"
)

// mayUse refuses a link to one of the router's services, unless it is for requests that the peer may send.
// A receiver there would get the requests, passwords and tokens of others.
func (c *Client) mayUse(name address.Address, text string, sends bool) *amqp.Error {
	if c.peer.Private || !reserved.Service(name.Text) {
		return nil
	}
	switch name.Text {
	case address.CBS:
		return amqp.Errorf(amqp.CondNotFound, "the router takes no tokens at %s, because the listener has no oauthProvider", text)
	case address.Management, address.ManagementDenied:
		if !sends {
			return amqp.Errorf(amqp.CondNotAllowed, "clients cannot receive from %q, but only send requests to it; receive the replies from a dynamic source", text)
		}
	default:
		if !sends || !c.routed.Router {
			return amqp.Errorf(amqp.CondNotAllowed, "the address %q is reserved for edge routers", text)
		}
	}
	return nil
}

var errAnonymousToken = amqp.Errorf(amqp.CondNotAllowed, "an anonymous sender cannot send to %s; attach a sender with that target", address.CBS)

// lookup returns the function that finds the address of each message on the peer's anonymous links. If the connection has
// its own $cbs node, the function refuses messages to $cbs, so that a token does not travel as an ordinary message of the
// tenant.
func (c *Connection) lookup() func(to []byte, phase byte) (*forward.Address, *amqp.Error) {
	return func(to []byte, phase byte) (*forward.Address, *amqp.Error) {
		if c.Node != nil && bytes.Contains(to, []byte(address.CBS)) && c.Tenant.short(address.Trim(string(to))) == address.CBS {
			return nil, errAnonymousToken
		}
		return c.router.place(to, phase, c)
	}
}
