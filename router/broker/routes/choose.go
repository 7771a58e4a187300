package routes

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/address"
)

// mostKept is the maximum number of clients behind another router whose latest destination is remembered in Client.last.
const mostKept = 10_000

// choose returns where a link goes: the destination, and the connection to it, which is nil if
// there is none. Found is false if no route matches. Denied is set if the policy has ruled out a destination.
func (t *Table) choose(c *Client, a Attach, d Direction, text string) (to destination, conn *transport.Conn, pattern address.Pattern, found bool, denied *amqp.Error) {
	from := a.Endpoint.Conn()
	client := c.client(a.Name)
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.trees[d].Match(text)
	if !ok {
		return to, nil, pattern, false, nil
	}
	pattern = p.pattern
	if s := c.transacted(a.Endpoint.Session()); s != nil {
		if to, ok := t.alongside(s, p, a, d); ok {
			return to, to.hop(), pattern, true, nil
		}
	}
	last, known := c.last[client]
	early := a.Target.Coordinator == nil && c.transacted(a.Endpoint.Session()) == nil
	if s := c.session(a.Endpoint.Session()); s != nil {
		last = s.at
		known = true
	}
	for _, list := range p.byPreference() {
		best := destination{}
		chosen := false
		for i := range list {
			o := list[(p.turn+i)%len(list)]
			if refusal := o.authorize(d, addressOf(a.Attach, d)); refusal != nil {
				denied = refusal
				continue
			}
			if t.way(o, from) != nil && (!chosen || (known && o.same(last))) {
				best = o
				chosen = true
			}
		}
		if !chosen {
			continue
		}
		stays := known && best.same(last)
		if !stays {
			p.turn++
		}
		best.early = early || (stays && last.early)
		if !stays || best.early != last.early {
			if c.last == nil || len(c.last) >= mostKept {
				c.last = make(map[string]destination)
			}
			c.last[client] = best
		}
		best.via = t.way(best, from)
		return best, best.via, pattern, true, nil
	}
	return to, nil, pattern, true, denied
}

// byPreference returns the destinations of a pattern. A later list is used only if no earlier one can be.
func (p *place) byPreference() [2][]destination { return [...][]destination{p.here, p.there} }

// authorize refuses a container whose policy does not let it serve the address.
func (d destination) authorize(dir Direction, text string) *amqp.Error {
	if d.access == nil {
		return nil
	}
	return d.access.Authorize(dir == Out, text)
}

// alongside returns a destination of p that is at the same broker or next hop as the coordinator of the session s, and
// reports whether there is one.
func (t *Table) alongside(s *sharing, p *place, a Attach, d Direction) (destination, bool) {
	for _, o := range slices.Concat(p.here, p.there) {
		if o.authorize(d, addressOf(a.Attach, d)) != nil {
			continue
		}
		if o.same(s.at) || t.way(o, nil) == s.at.hop() { // in the second case the next router decides
			o.via = s.at.hop()
			return o, true
		}
	}
	return destination{}, false
}

// way returns the connection that leads to a destination, or nil if there is none. It also returns nil if the link would go
// back to another router over the connection from, on which it has come. It is called under the table's lock.
func (t *Table) way(d destination, from *transport.Conn) *transport.Conn {
	if d.conn != nil {
		if d.conn == from && d.far() {
			return nil
		}
		return d.conn
	}
	if ways := t.ways[d.router]; len(ways) > 0 && ways[0] != from {
		return ways[0]
	}
	return nil
}
