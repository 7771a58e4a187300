package admission

import (
	"sluice/amqp"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

// A previewer looks up addresses for a trace, by the same code as for messages, but makes and wakes none.
type previewer struct{ rt *Router }

// Preview returns the lookups for a trace.
func (rt *Router) Preview() previewer {
	return previewer{&Router{Identity: rt.Identity, Table: rt.Table, Treatment: rt.Treatment, Meshed: rt.Meshed, previews: true}}
}

func (rt *Router) find(name address.Address) *forward.Address {
	if rt.previews {
		return rt.Table.Preview(name, false)
	}
	return rt.Table.Find(name)
}

// Target returns the name of the address to which a client's sender would be attached.
func (p previewer) Target(text string) (address.Address, *amqp.Error) {
	return (&Client{router: p.rt, peer: new(links.Peer)}).name(text, true, nil)
}

// Place finds the address of a message on a client's anonymous link, or for the target of a binding.
func (p previewer) Place(to string, phase byte) (*forward.Address, *amqp.Error) {
	return p.rt.place([]byte(to), phase)
}

// Lookup finds the address of a message from another router.
func (p previewer) Lookup(to string, phase byte) (*forward.Address, *amqp.Error) {
	return p.rt.lookup([]byte(to), phase)
}
