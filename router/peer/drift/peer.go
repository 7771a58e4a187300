package drift

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

const (
	// settingsProperty is the open property with the digest of the format for the connection's role.
	settingsProperty = wire.PropSettings

	target     = wire.RulesTarget
	maxMessage = maxRulesBytes + 1<<10
)

// A Peer is a connection to another router; nil stands for any other connection. Its methods are
// called under the connection's lock.
type Peer struct {
	monitor *Monitor
	id      string
	do      func(func(*transport.Conn))
	PeerOptions
	relation relation
	format   format
	offered  uint64 // the digest in this router's open

	// Guarded by the connection's lock. One transfer at a time in each direction keeps them in order.
	in  *links.ControlReceiver
	out *transport.Session

	// Guarded by the Monitor's lock.
	sent, remote snapshot
	settled      bool                     // the transfer on out has an outcome
	differences  map[Difference]time.Time // when each difference was found

	compared [2]uint64 // the local and remote digests that differences was computed from; only Run uses it
}

// PeerOptions describe a connection to another router.
type PeerOptions struct {
	SelfEdge, Edge bool // whether this router is an edge router, and whether either end is
	// Restricted peers are not sent the settings, which name addresses that they may not know of.
	Restricted func() bool
	// Tenant, if set, returns the prefix of the tenant that the peer has logged in to, or "".
	Tenant func() string
	// Grace is how long a difference must last to be reported, where changes reach all routers by themselves.
	Grace time.Duration
}

// NewPeer returns a Peer, and the properties for the open of its connection.
func (m *Monitor) NewPeer(o PeerOptions) (*Peer, encoding.Map) {
	p := &Peer{monitor: m, PeerOptions: o}
	switch {
	case o.SelfEdge:
		p.relation = toInterior
	case o.Edge:
		p.relation = toEdge
	}
	p.format = p.relation.format()
	p.offered = m.local(p.format).digest
	return p, encoding.Map{{Key: amqp.Symbol(settingsProperty), Value: p.offered}}
}

// Opened starts comparing, unless the other router is Qpid Dispatch, which sends no digest.
func (p *Peer) Opened(c *transport.Conn, open *frames.Open) {
	if p == nil {
		return
	}
	d := encoding.NewDecoder(open.Properties)
	v, _ := d.Any()
	properties, _ := v.(encoding.Map)
	v, _ = properties.Get(settingsProperty)
	if digest, ok := v.(uint64); ok {
		p.id = open.ContainerID
		p.do = c.Do
		p.monitor.change(func() { p.sent.digest, p.remote.digest, p.monitor.peers[p] = p.offered, digest, true })
	}
}

// Closed forgets the peer.
func (p *Peer) Closed() {
	if p != nil {
		p.monitor.change(func() { delete(p.monitor.peers, p) })
	}
}

// Accept answers an attach if it is for sending rules, and reports whether it was.
func (p *Peer) Accept(e *transport.Endpoint, a *frames.Attach) bool {
	if p == nil || a.Role != amqp.RoleSender || a.Target.Target == nil || a.Target.Target.Address != target {
		return false
	}
	if p.in != nil {
		e.Refuse(amqp.Errorf(amqp.CondResourceLimitExceeded, "the connection already has a link to %s", target))
		return true
	}
	events := links.ControlEvents{Ended: func(transport.CloseCause) { p.in = nil }}
	p.in = links.NewControlReceiver(a, links.ControlReceiverOptions{Credit: 1, MaxMessageSize: maxMessage, Deliver: p.receive, ControlEvents: events})
	reply := qd.Reply(a)
	reply.MaxMessageSize = maxMessage
	e.Accept(p.in, reply)
	return true
}

// Attached grants credit if Accept has made the link, and reports whether it has.
func (p *Peer) Attached(l transport.Link) bool {
	if p == nil || l != transport.Link(p.in) {
		return false
	}
	p.in.Begin()
	return true
}

func (p *Peer) receive(m links.ControlMessage) {
	message, err := messaging.DecodeMessage(m.Bytes)
	if err == nil {
		if text, ok := message.Body.(string); ok {
			remote := newSnapshot(text)
			if p.Tenant != nil && p.relation == toEdge {
				remote.tenant = p.Tenant()
			}
			p.monitor.change(func() { p.remote = remote })
			m.Done(messaging.Accepted)
			return
		}
	}
	m.Done(messaging.Rejected(amqp.Errorf(amqp.CondDecodeError, "the body must be a string")))
}

// send transfers rules in a session of its own, unless a transfer is in progress.
func (p *Peer) send(c *transport.Conn, rules snapshot) {
	if p.out != nil {
		return
	}
	session, err := c.Begin()
	if err != nil {
		return // the next reconciliation tries again
	}
	p.out = session
	text := rules.text
	if p.Restricted() {
		text = withheld // the peer still sends its own settings in reply
	}
	message, _ := (&messaging.Message{Body: text}).Append(nil) // a string can be encoded
	done := func(messaging.DeliveryState) { p.monitor.change(func() { p.sent, p.settled = rules, true }) }
	link := links.NewControlSender(nil, links.ControlSenderOptions{QueueBytes: maxMessage})
	if _, err := session.Attach(link, qd.Attach(amqp.RoleSender, "", target)); err != nil || link.Send(message, false, done) != nil {
		done(messaging.Released)
	}
}

// endTransfer ends the session that send has begun. The callback for the transfer's outcome is not allowed to do that
// itself.
func (p *Peer) endTransfer(*transport.Conn) {
	p.out.End(nil)
	p.out = nil
}
