package admission

import (
	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
)

// A reply address belongs to the connection that made it, with a dynamic source or as a JMS temporary
// destination. Its name is no secret: services see it, and management lists it.

// ownsReplyAddress reports whether text is a reply address of the peer, in any spelling. It is called
// under the lock of conn.
func (c *Connection) ownsReplyAddress(conn *transport.Conn, text string) (owns bool) {
	name := address.Parse(text, c.router.Identity)
	if !reserved.Generated(name) {
		return false
	}
	key := name.Key()
	eachLink(conn, func(l transport.Link) {
		if l, ok := l.(links.AddressLink); ok && l.Info().Dynamic && l.Info().Key == key {
			owns = true
		}
	})
	return owns
}

// owns reports whether the peer asks to receive from one of its own reply addresses.
func (r *Request) owns() bool {
	return r.Role == amqp.RoleReceiver && r.Source != nil && r.conn.ownsReplyAddress(r.Endpoint.Conn(), r.Source.Address)
}

// repliesToItself reports whether a request's reply-to is a reply address of the peer. Management
// identifies the connection of a client's link route by it.
func (c *Connection) repliesToItself(conn *transport.Conn, d *links.Delivery) bool {
	to, err := d.ReplyTo()
	return err == nil && c.ownsReplyAddress(conn, to)
}

func notOwner(text string) *amqp.Error {
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "%q is a reply address, and only the connection that created it can receive from it; use a dynamic source to get a new one", text)
}
