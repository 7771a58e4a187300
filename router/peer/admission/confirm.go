package admission

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/broker/routes"
	"sluice/router/forward"
)

// A client's messages wait until its new subscriptions are in force at every router that the messages reach
// (links/topic_fence.go). Otherwise a router that does not know the subscription yet would accept and discard a reply
// published to it. Other receivers need no such wait: while they are unknown, a message is released, or its sender has no
// credit.

// confirmer is the links.Confirmer of a client. It is guarded by the connection's lock.
type confirmer struct {
	router *Router
	tenant Tenant
	latest *lookup // the most recent lookup; nil once it is answered (answers come in order)
}

// A lookup is an edge router's pending question whether the source of a subscription is link-routed.
type lookup struct {
	behind []func()
	until  int64 // the time (clock.Now) at which the lookup counts as withdrawn
}

// lookupTime is how long a lookup holds up the confirmation of later subscriptions.
const lookupTime = 3 * time.Second

// Confirm implements links.Confirmer.
func (c *confirmer) Confirm(to string, anonymous bool, done func()) bool {
	if anonymous {
		to, _ = c.tenant.long(to)
	}
	if c.latest == nil {
		return c.router.Confirm(to, nil, done)
	}
	c.latest.behind = append(c.latest.behind, func() {
		if !c.router.Confirm(to, nil, done) {
			done()
		}
	})
	return true
}

// isTopic is the links.TopicTest of a client or a broker.
func (c *confirmer) isTopic(to string, phase byte, anonymous, jms bool) bool {
	if anonymous {
		to, _ = c.tenant.long(to)
	}
	name := address.Parse(to, c.router.Identity).WithPhase(phase)
	if name.Class != address.Mobile {
		return false
	}
	if rule := c.router.Treatment(name); rule.Topic || (jms && rule.AllowsImplicitTopic()) {
		return true
	}
	a := c.router.Table.Find(name)
	return a != nil && a.Publishes()
}

// confirms reports whether the peer is a client of a router in a mesh.
func (c *Client) confirms() bool {
	return c.router.Confirm != nil && !c.peer.Router && !c.peer.Private && !c.peer.Broker
}

// subscribed is called for each outgoing link to the peer, once the link has joined its address. If the link is a
// subscription or its address is multicast, the peer's later messages wait for confirmation.
func (c *Client) subscribed(s *links.Sender) {
	name, _ := address.ParseKey(s.Info().Key)
	if !c.confirms() || name.Class != address.Mobile {
		return
	}
	_, hidden := subscription.Parse(name.Text)
	if a := c.router.Table.Find(name); hidden || (a != nil && a.Distribution == forward.Multicast) {
		c.peer.Subscribed(s.Conn(), &c.confirmer)
	}
}

// subscribing covers a client of an edge router that sends without waiting for the answer to its attach. If r is a
// subscription, the client's later messages wait until the link route lookup q has been answered.
func (c *Client) subscribing(r *Request, q *routes.Attach) {
	if !c.confirms() || !c.router.Identity.Edge || r.Role != amqp.RoleReceiver {
		return
	}
	name := address.Parse(wanted(r.Attach), c.router.Identity)
	if r.subscription == nil && (name.Class != address.Mobile || c.router.Treatment(name).Distribution != forward.Multicast) {
		return
	}
	now := r.Endpoint.Conn().Now
	if r.subscription != nil && !r.subscription.routable { // it is attached at once, ahead of earlier lookups
		if l := c.confirmer.latest; l != nil && now >= l.until {
			c.confirmer.latest = nil
		}
		return
	}
	l := &lookup{until: now + int64(lookupTime)}
	c.confirmer.latest = l
	c.peer.Subscribed(r.Endpoint.Conn(), &c.confirmer)
	q.Otherwise = func() {
		c.attach(r)
		c.confirmer.answered(l)
	}
	q.Answer = func(link transport.Link, reply *frames.Attach, refusal *amqp.Error) {
		r.Answer(link, reply, refusal)
		c.confirmer.answered(l)
	}
}

func (c *confirmer) answered(l *lookup) {
	if c.latest == l {
		c.latest = nil
	}
	for _, f := range l.behind {
		f()
	}
	l.behind = nil
}
