package relay

import (
	"sluice/amqp"
	"sluice/amqp/transport"
)

// A Shared is a session at the next hop for several relays. It is guarded by the lock of
// that connection. Nil is for a session of one relay.
type Shared struct {
	session *transport.Session
	links   int
	named   map[clientName]*end // those links, as far as no later one has the name
}

// clientName is the name that a link has where it comes from, and its role.
type clientName struct {
	name string
	role amqp.Role
}

func (e *end) clientName() clientName {
	a := e.relay.request.Attach
	return clientName{a.Name, a.Role}
}

// other returns the link that has the client's name of e, and goes the other way; nil for none.
func (s *Shared) other(e *end) *end {
	if s == nil {
		return nil
	}
	n := e.clientName()
	n.role = !n.role
	return s.named[n]
}

// begin returns the session for another relay.
func (s *Shared) begin(e *end) (*transport.Session, error) {
	if s == nil || s.session == nil || s.session.Ended() {
		made, err := e.relay.lease.Begin(e.conn, transport.SessionOptions{Bytes: sessionBytes})
		if s == nil || err != nil {
			return made, err
		}
		*s = Shared{session: made, named: make(map[clientName]*end)}
	}
	s.links++
	s.named[e.clientName()] = e
	return s.session, nil
}

// leave ends the session if no relay uses it any more.
func (s *Shared) leave(e *end, session *transport.Session) {
	if s != nil && s.session == session {
		if n := e.clientName(); s.named[n] == e {
			delete(s.named, n)
		}
		if s.links--; s.links > 0 {
			return
		}
		s.session = nil
	}
	used := false // see pool.Lease.Begin
	session.Links(func(l transport.Link) { used = used || l != e.link })
	if !used {
		session.End(nil)
	}
}

// sessionBytes is the initial budget of stage one of a session at the next hop, in bytes.
const sessionBytes = 1 << 20
