package admission

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
)

// A Peer answers for what is at the other end of a connection. There is one
// implementation for each kind: Client, trunk.Trunk, uplink.Uplink, edges.Edge. Its
// methods are called under the connection's lock, but for what says otherwise.
type Peer interface {
	// Opened begins when the peer's open has come. An error refuses the connection.
	Opened(c *transport.Conn, open *frames.Open) *amqp.Error
	// Attach answers the peer's request for a link, at once or later.
	Attach(*Request)
	// Attached is called when a link has been answered with an attach.
	Attached(transport.Link)
	// Closed ends what depends on the connection. It is called once, also when there
	// was no open.
	Closed()
	// Class is that of the connection's links for messages.
	Class() links.Class
	// Active tells whether the connection is used: an edge router may have several,
	// and uses one.
	Active() bool
	// Carried is what links have carried that have gone. It may be called without the
	// lock when the connection has ended.
	Carried() Carried
}

// A Request is a link that the peer wants to attach.
type Request struct {
	*frames.Attach
	Endpoint *transport.Endpoint
	conn     *Connection
	rights   *access.Rights // of the peer when it has asked
	own      bool           // the peer wants to receive from a reply address that it has made itself

	subscription   *subscriptionRequest // nil for other links
	noSubscription *amqp.Error          // why the address cannot give the subscription that the source asks for
	written        *frames.Attach       // before Attach got the names of the tenant
}

// Answer answers the request: with a link and the reply to send, or with an error,
// which refuses it. It may be called later, under the connection's lock;
// Endpoint.Withdrawn tells when no answer is wanted any more.
func (r *Request) Answer(l transport.Link, reply *frames.Attach, refusal *amqp.Error) {
	if refusal != nil {
		r.conn.refused(r.Attach, refusal)
		r.Endpoint.Refuse(refusal)
		return
	}
	r.conn.Tenant.answer(reply)
	r.Endpoint.Accept(l, reply)
	if now := r.conn.Rights; now != r.rights {
		r.conn.Review(r.Endpoint.Conn(), now)
	}
}

// MayReceive returns a function that asks the peer's current rights about a source, under the lock of its connection.
func (r *Request) MayReceive() func(text string) bool { return r.conn.mayReceive }

// ResolveRouted returns a function that gives the full name of the address of an edge router's link, and reports whether the
// current rights allow that address. It must be called under the lock of the connection.
func (r *Request) ResolveRouted() func(text string, sends bool) (full string, allowed bool) {
	return r.conn.resolveRouted
}

// Restricted reports whether a tenant or a policy confines the peer.
func (r *Request) Restricted() bool { return r.conn.Principal().Restricted() }

// MayManage reports whether the peer may attach the links of a management client.
func (r *Request) MayManage() bool { return r.conn.Principal().Manage().Err == nil }

// Tenant is that of the peer.
func (r *Request) Tenant() Tenant { return r.conn.Tenant }

// decide decides about the link. Whoever may have a dynamic source may also receive from his own temporary destination.
func (r *Request) decide(links func() int) access.Verdict {
	a := r.Attach
	if r.own {
		a = new(*a)
		a.Source = new(*a.Source)
		a.Source.Dynamic = true
	}
	return decideLink(r.conn.Principal(), a, r.subscription.spec(), links)
}

// Carried is what links have carried, by the direction of their messages.
type Carried struct{ In, Out Volume }

// A Volume is an amount of messages.
type Volume struct{ Deliveries, Bytes uint64 }

// Add adds o.
func (c *Carried) Add(o Carried) {
	c.In.add(o.In)
	c.Out.add(o.Out)
}

func (v *Volume) add(o Volume) {
	v.Deliveries += o.Deliveries
	v.Bytes += o.Bytes
}

// Past counts what links have carried when they go.
type Past struct {
	In, Out links.Totals
	// Way counts for itself what has gone out on its links; nil for none.
	Way *links.Way
}

// Carried is what has been counted.
func (p *Past) Carried() Carried {
	c := Carried{volume(&p.In), volume(&p.Out)}
	if p.Way != nil {
		c.Out.add(volume(&p.Way.Past))
	}
	return c
}

func volume(t *links.Totals) Volume { return Volume{t.Deliveries.Load(), t.Bytes.Load()} }
