package routes

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/forward/preview"
)

// Preview returns the destinations among which choose would decide for a sender that comes on the connection from, which
// may be nil. The pattern is empty if no route matches. Denied is set if the policy has ruled out a destination.
func (t *Table) Preview(text string, from *transport.Conn) (pattern string, to []preview.Route, denied *amqp.Error) {
	name := address.Parse(text, t.Self)
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.trees[In].Match(name.Text)
	if !ok || !reserved.Routable(name) {
		return "", nil, nil
	}
	for _, list := range p.byPreference() {
		for _, o := range list {
			if refusal := o.authorize(In, text); refusal != nil {
				denied = refusal
			} else if via := t.way(o, from); via != nil {
				to = append(to, preview.Route{Conn: via, Router: o.far(), Target: o.router, Address: o.external(via, new(frames.Attach), In, text)})
			}
		}
		if len(to) > 0 {
			break
		}
	}
	_, pattern = Spell(p.key)
	return pattern, to, denied
}
