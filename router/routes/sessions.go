package routes

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/relay"
)

// sharing is a session whose links belong together, and the session in which they go on.
type sharing struct {
	from *transport.Session
	to   *relay.Shared
	at   destination
}

// session returns how the links of a session go on that belong together; nil if they do not.
func (c *Client) session(s *transport.Session) *sharing {
	for i := range c.shared {
		if c.shared[i].from == s {
			return &c.shared[i]
		}
	}
	return nil
}

// sharedFor returns the session at the next hop that a link shares with others; nil if it has
// one of its own.
func (c *Client) sharedFor(a Attach, to destination) *relay.Shared {
	from := a.Endpoint.Session()
	s := c.session(from)
	if s != nil && s.at.same(to) {
		return s.to
	}
	if s != nil || a.Target.Coordinator == nil && !paired(a.Attach) {
		return nil
	}
	kept := c.shared[:0]
	for _, s := range c.shared {
		if !s.from.Ended() {
			kept = append(kept, s)
		}
	}
	clear(c.shared[len(kept):])
	made := new(relay.Shared)
	c.shared = append(kept, sharing{from, made, to})
	return made
}

// paired tells whether a link says that it is one of a pair: requests go over one, and their
// replies come over the other, which has the same name. RabbitMQ 4 wants both in one session.
func paired(a *frames.Attach) bool {
	d := encoding.NewDecoder(a.Properties)
	properties, _ := d.Any()
	m, _ := properties.(encoding.Map)
	return slices.Contains(m, encoding.MapEntry{Key: amqp.Symbol("paired"), Value: true})
}
