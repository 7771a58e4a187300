package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/buffers"
)

// A LoopbackPeer sends on a link in place of the connection's peer. Its methods are called in the middle of the link's
// own, so they must not call the link.
type LoopbackPeer interface {
	// Flow notifies the peer that the link's credit has changed.
	Flow()
	// Disposed reports the state of n consecutive deliveries, beginning with id.
	Disposed(id amqp.DeliveryNumber, n int, state messaging.DeliveryState)
}

// Loopback attaches l to a session of its own that is not on the wire, and is not among the Sessions of the connection.
// The router feeds it with messages that it has held back, which then take the same path as if they arrived now. The link
// outlasts the connection, and the outcomes of its messages outlast the link. The caller ends both, with Detach and Forget.
func (c *Conn) Loopback(l Receiving, name string, peer LoopbackPeer) *Endpoint {
	s := &Session{conn: c, state: sessionUnmapped, loopback: peer}
	s.disposeThese = s.disposedBy
	s.resolveThese = s.resolvedBy
	s.init(c, 0)
	e := &Endpoint{session: s, state: attached, link: l, name: name, role: amqp.RoleReceiver}
	e.countLink(1)
	l.Bind(e)
	return e
}

// IsLoopback reports whether Loopback has made the session. It may be called from anywhere.
func (s *Session) IsLoopback() bool { return s.loopback != nil }

// Feed passes payload, as the next frame of the unsettled delivery id, to a link that Loopback has attached. It takes
// ownership of payload.
func (e *Endpoint) Feed(id amqp.DeliveryNumber, format uint32, payload buffers.Slice, more bool) {
	if e.link == nil {
		payload.Release()
		return
	}
	e.first = !e.inDelivery
	e.inDelivery = more
	e.session.waiting++
	t := frames.Transfer{DeliveryID: id, HasDeliveryID: true, MessageFormat: format, HasMessageFormat: true, More: more}
	if err := e.link.(Receiving).Transfer(&t, payload); err != nil {
		e.Detach(true, nil)
	}
}

// Forget settles the deliveries of a link that Loopback has attached, after its detach. Its LoopbackPeer gets no more
// outcomes.
func (e *Endpoint) Forget() { e.session.received.All(lostAll) }
