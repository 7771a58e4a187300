package routes

import (
	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/address"
)

// mostKept is for how many clients behind another router is kept where their links go.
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
	last, known := c.last[client]
	if s := c.session(a.Endpoint.Session()); s != nil {
		last, known = s.at, true
	}
	for _, list := range [][]destination{p.here, p.there} {
		best, chosen := destination{}, false
		for i := range list {
			o := list[(p.turn+i)%len(list)]
			if o.access != nil {
				if refusal := o.access.Authorize(d == Out, addressOf(a.Attach, d)); refusal != nil {
					denied = refusal
					continue
				}
			}
			if t.way(o, from) != nil && (!chosen || known && o.same(last)) {
				best, chosen = o, true
			}
		}
		if !chosen {
			continue
		}
		if !known || !best.same(last) {
			p.turn++
			if c.last == nil || len(c.last) >= mostKept {
				c.last = make(map[string]destination)
			}
			c.last[client] = best
		}
		return best, t.way(best, from), pattern, true, nil
	}
	return to, nil, pattern, true, denied
}

// way returns the connection to a destination; nil if there is none but that from which the
// link comes.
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
