package tether

import (
	"context"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// A link is either end of a tether. It lasts as long as its context.
type link struct {
	life context.Context
	end  context.CancelFunc
}

var _ transport.Receiving = (*link)(nil)

// attach attaches a tether to the previous router, in a session of its own. If no session can be begun, as at the
// connection's session limit, the tether uses the session of the routed link. That session belongs to the same client, and
// then outlasts the routed link.
func (c *Client) attach(l *link) {
	s, err := c.conn.Begin()
	if err != nil {
		s = c.session
	}
	a := qd.Attach(amqp.RoleSender, "", "")
	a.DesiredCapabilities = []amqp.Symbol{amqp.Symbol(wire.CapTether + c.ID)}
	if _, err := s.Attach(l, a); err != nil {
		s.End(nil)
		l.end()
	}
}

// Accept answers an attach if it is that of a tether, and reports whether it was. A router can
// tether only clients that have a link routed to it.
func Accept(e *transport.Endpoint, a *frames.Attach) bool {
	id, ok := get(e.Conn(), a.DesiredCapabilities, wire.CapTether)
	if !ok {
		return false
	}
	c := find(e.Conn(), id)
	if c == nil || id == "" || a.Role != amqp.RoleSender {
		e.Refuse(amqp.Errorf(amqp.CondNotFound, "the client has no routed link on this connection"))
		return true
	}
	l := new(link)
	l.life, l.end = context.WithCancel(context.Background())
	e.Accept(l, qd.Reply(a))
	c.conn.PostFunc(e.Conn(), func() { c.Tie(l.life, l.end) }) // continues the tether toward the client
	return true
}

func find(conn *transport.Conn, id string) (found *Client) {
	conn.Sessions(func(s *transport.Session) {
		s.Links(func(l transport.Link) {
			if c := clientOf(l); c != nil && c.ID == id {
				found = c
			}
		})
	})
	return found
}

// A Delegate is an end of a routed link, which this router may have attached for a client.
type Delegate interface {
	// OnBehalfOf returns that client, or nil if the peer has attached the link.
	OnBehalfOf() *Client
}

// clientOf returns the client for which this router has attached l, or nil if there is none.
func clientOf(l transport.Link) (c *Client) {
	switch l := l.(type) {
	case Delegate:
		c = l.OnBehalfOf()
	case *links.Sender:
		c, _ = l.Client().(*Client)
	}
	return c
}

func (l *link) Bind(e *transport.Endpoint) {
	s := e.Session()
	context.AfterFunc(l.life, func() {
		s.Conn().Do(func(*transport.Conn) { s.End(nil) })
	})
}

func (l *link) Gone(bool)               { l.end() }
func (l *link) Flow(*frames.Flow) error { return nil }
func (l *link) FlowState(*frames.Flow)  {}

func (l *link) Transfer(_ *frames.Transfer, payload buffers.Slice) error {
	payload.Release()
	return transport.LinkErrorf(amqp.CondTransferLimitExceeded, "a tether carries no messages")
}
