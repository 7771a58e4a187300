package admission

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/forward"
)

// A Previewer looks up addresses for a trace. It uses the same code as messages do, but neither creates nor wakes an
// address.
type Previewer struct{ rt *Router }

// Preview returns a Previewer, which looks up addresses for a trace without side effects.
func (rt *Router) Preview() Previewer {
	return Previewer{&Router{Identity: rt.Identity, Table: rt.Table, Treatment: rt.Treatment, Meshed: rt.Meshed, previews: true}}
}

func (rt *Router) find(name address.Address) *forward.Address {
	if rt.previews {
		return rt.Table.Preview(name, false)
	}
	return rt.Table.Find(name)
}

// Target returns the name of the address to which a client's sender would be attached.
func (p Previewer) Target(text string) (address.Address, *amqp.Error) {
	return (&Client{router: p.rt, peer: new(links.Peer)}).name(text, true, nil)
}

// Place finds the address of a message on a client's anonymous link, or for the target of a binding.
func (p Previewer) Place(to string, phase byte) (*forward.Address, *amqp.Error) {
	return p.rt.place([]byte(to), phase, nil)
}

// Lookup finds the address of a message from another router.
func (p Previewer) Lookup(to string, phase byte) (*forward.Address, *amqp.Error) {
	return p.rt.lookup([]byte(to), phase)
}

// PreviewLink returns the verdict on a client's first link to or from an address. Of the router it needs only
// Identity, Meshed and Treatment.
func (rt *Router) PreviewLink(p access.Principal, sends bool, text string) access.Verdict {
	a := &frames.Attach{Role: amqp.RoleSender, Target: messaging.TargetField{Target: &messaging.Target{Address: text}}}
	var s *subscriptionRequest
	var refusal *amqp.Error
	if !sends {
		a = &frames.Attach{Role: amqp.RoleReceiver, Source: &messaging.Source{Address: text}}
		s, refusal = rt.parseSubscription(a.Source, Tenant(p.Tenant), "", "")
	}
	v := decideLink(p, a, s.spec(), func() int { return 0 })
	switch {
	case v.Err != nil:
	case refusal != nil:
		return access.Verdict{Err: refusal}
	case s != nil:
		return previewSubscription(p, s)
	case !reserved.Routable(address.Parse(v.Address, rt.Identity)):
		_, v.Err = (&Client{router: rt, peer: new(links.Peer)}).name(v.Address, sends, nil)
	}
	return v
}

func previewSubscription(p access.Principal, s *subscriptionRequest) access.Verdict {
	if s.shared && s.Share == "" {
		return access.Verdict{Err: errUnnamedShare}
	}
	if refusal := s.Validate(); refusal != nil {
		return access.Verdict{Err: refusal}
	}
	return decideSubscription(p, &s.Spec)
}
