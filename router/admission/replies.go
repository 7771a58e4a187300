package admission

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/deadline"
	"sluice/router/internal/temporary"
)

// A reply address belongs to the connection that made it, with a dynamic source or as a JMS temporary
// destination. Its name is no secret: services see it, and management lists it.

// ownsReplyAddress reports whether text is a reply address of the peer, in any spelling. It is called
// under the lock of conn.
func (c *Connection) ownsReplyAddress(conn *transport.Conn, text string) (owns bool) {
	name := address.Parse(text, c.router.Identity)
	if !temporary.IsReply(name) {
		return false
	}
	key := name.Key()
	conn.Sessions(func(s *transport.Session) {
		s.Links(func(l transport.Link) {
			switch l := l.(type) {
			case *links.Receiver:
				owns = owns || l.Info().Dynamic && l.Info().Key == key
			case *links.Sender:
				owns = owns || l.Info().Dynamic && l.Info().Key == key
			}
		})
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

// A requester's router may be unreachable for a moment, or gone for good with all its clients. A service's connection
// waits for such routers for at most replyWait in each replyWaitPeriod, so many late replies cost it one wait.
const (
	replyWait       = int64(5 * time.Second)
	replyWaitPeriod = int64(time.Minute)
)

// A remoteReply forwards a client's link to a reply address at another router.
type remoteReply struct {
	links.Forwarder
	client *Client
	timer  deadline.Timer
}

// GateFor implements links.Forwarder. After the wait it grants credit without a destination, so replies are released.
func (f *remoteReply) GateFor(r *links.Receiver) links.Gate {
	c, gate := f.client, f.Forwarder.GateFor(r)
	if gate != links.GateClosed {
		if f.timer.Running() { // the router is back, so the next outage gets a whole wait
			f.timer.Stop()
			c.replyDeadline = 0
		}
		return gate
	}
	now := clock.Now()
	if c.replyDeadline == 0 || now >= c.replyDeadline-replyWait+replyWaitPeriod {
		c.replyDeadline = now + replyWait
	}
	if now >= c.replyDeadline {
		return links.GateOpen
	}
	f.timer.Set(r.Conn(), time.Duration(c.replyDeadline-now), r.Relieve)
	return links.GateClosed
}

// Leave implements links.Forwarder.
func (f *remoteReply) Leave(r *links.Receiver) {
	f.timer.Stop()
	f.Forwarder.Leave(r)
}

// isRemoteReply reports whether text is a reply address at another router.
func (rt *Router) isRemoteReply(text string) bool {
	name := address.Parse(text, rt.Identity)
	return address.IsReply(text) && (name.Class == address.Router || name.Class == address.Edge || name == address.Uplink)
}
