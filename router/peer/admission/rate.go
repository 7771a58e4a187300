package admission

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/broker/relay"
)

// A pacedLink is an incoming link whose credit can follow the rate limit of its user.
type pacedLink interface {
	SetRateLimit(links.RateLimit)
	transport.Relieved
}

// rateLimit returns the limit of the peer's user. An edge router has none: its links carry the messages of many users, and
// one of them would use up the allowance of all.
func (c *Connection) rateLimit() links.RateLimit {
	r := c.Rights
	if perSecond(r) == 0 || c.peer.Class() != links.Endpoint {
		return links.RateLimit{}
	}
	return links.RateLimit{In: &c.router.RateLimits, Key: links.RateKey{Group: r.By, User: r.User}, PerSecond: r.MessagesPerSecond}
}

func perSecond(r *access.Rights) int {
	if r == nil {
		return 0
	}
	return r.MessagesPerSecond
}

// paced returns l if the rate limit applies to it, and otherwise nil. It applies to the links on which the peer has asked to
// send, except for requests to management or to a transaction coordinator.
func paced(l transport.Link) pacedLink {
	switch l := l.(type) {
	case *links.Receiver:
		if l.Endpoint().Asked() && !asks(l) {
			return l
		}
	case *relay.Receiver:
		if l.Endpoint().Asked() && l.Wanted().Target.Coordinator == nil {
			return l
		}
	}
	return nil
}

// limitRate applies the rate limit to a new link, before its first credit.
func (c *Connection) limitRate(l transport.Link) {
	if perSecond(c.Rights) == 0 {
		return
	}
	if p := paced(l); p != nil {
		p.SetRateLimit(c.rateLimit())
	}
}

// reviewRate applies the rate limit of new rights to the open links.
func (c *Connection) reviewRate(before *access.Rights) {
	switch was, is := perSecond(before), perSecond(c.Rights); {
	case was == 0 && is == 0:
		return
	case c.peer.Class() != links.Endpoint:
		if was == 0 {
			c.who(c.log.Warn()).Msg("maxMessagesPerSecond does not limit an edge router; set it for the groups of that router's clients, in that router's policy")
		}
		return
	}
	limit := c.rateLimit()
	eachLink(c.conn, func(l transport.Link) {
		if p := paced(l); p != nil {
			p.SetRateLimit(limit)
			p.Relieve()
		}
	})
}
