package access

import (
	"math"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/wire/qd"
)

// unbounded is the lowest link limit that means "no limit".
const unbounded = math.MaxInt32

var errLinkLimit = amqp.Errorf(amqp.CondResourceLimitExceeded, "link disallowed by local policy")

// Attach decides whether the peer may attach a link. It calls Decide for everything that the attach asks for, and resolves
// the address of the terminus at the router's end. The links function returns how many other links the peer has in the same
// direction.
func (p Principal) Attach(a *frames.Attach, links func() int) Verdict {
	sends := a.Role == amqp.RoleSender
	if limit := p.linkLimit(sends); limit < unbounded && links() >= limit {
		return p.refusedByGroup(errLinkLimit)
	}
	switch s, t := a.Source, a.Target.Target; {
	case sends && a.Target.Coordinator != nil:
		return p.Decide(transact, "")
	case sends && t != nil:
		return p.decideTerminus(terminus{Send, routeTargetNode, t.Address, t.Dynamic, t.DynamicNodeProperties, t.Capabilities})
	case !sends && s != nil:
		return p.decideTerminus(terminus{Receive, routeSourceNode, s.Address, s.Dynamic, s.DynamicNodeProperties, s.Capabilities})
	case p.Rights.confines():
		return p.refusedByGroup(errLink)
	}
	return Verdict{}
}

// Manage calls Decide for the two links that a management client needs.
func (p Principal) Manage() Verdict {
	if v := p.Decide(createNode, ""); v.Err != nil {
		return v
	}
	return p.Decide(Send, address.Management)
}

// ManagementReach reports whether p can query its own router, and whether it can also query every other router, without
// any link being refused. A client needs a link for each router.
func (p Principal) ManagementReach() (own, others bool) {
	if p.Tenant != "" || p.Manage().Err != nil || p.linkLimit(true) == 0 || p.linkLimit(false) == 0 {
		return false, false
	}
	mayAsk := func(router string) bool { return p.Decide(Send, router+address.Management).Err == nil }
	return true, p.linkLimit(true) >= unbounded && mayAsk("_topo/0/any/") && mayAsk("_edge/any/")
}

func (p Principal) linkLimit(sends bool) int {
	switch {
	case p.Rights == nil:
		return unbounded
	case sends:
		return p.Rights.Senders
	}
	return p.Rights.Receivers
}

// A terminus is a source or a target.
type terminus struct {
	use, route     Action // the actions to check for the address, and for the address in nodeProperties
	address        string
	dynamic        bool
	nodeProperties []byte
	capabilities   []amqp.Symbol
}

func (p Principal) decideTerminus(t terminus) Verdict {
	for _, c := range t.capabilities {
		if v := p.Decide(useCapability, string(c)); v.Err != nil {
			return v
		}
	}
	switch {
	case t.dynamic:
		return p.decideNode(t)
	case t.use == Send && t.address == "":
		return p.Decide(sendAnonymously, "")
	}
	return forLink(p.Decide(t.use, t.address))
}

// decideNode decides whether the peer may attach to a dynamic terminus. If the node properties contain an address, a link
// route may lead to a broker, which creates the node and also sees the address of the terminus. Both addresses are then
// checked.
func (p Principal) decideNode(t terminus) Verdict {
	node := p.Decide(createNode, t.address)
	if node.Err != nil || len(t.nodeProperties) == 0 {
		return node
	}
	route := qd.NodeAddress(t.nodeProperties)
	if route == "" {
		return node
	}
	if v := p.Decide(t.route, route); v.Err != nil {
		return v
	}
	if t.address == "" {
		return node
	}
	return forLink(p.Decide(t.use, t.address))
}

// ResolveNode returns the properties of a dynamic node that Attach has allowed, with the address in them replaced by its
// full name. If that fails, it returns nil, so that no link route applies.
func (p Principal) ResolveNode(properties []byte) []byte {
	text, full, refusal := p.confine(routeSourceNode, qd.NodeAddress(properties))
	if refusal == nil && full == text {
		return properties
	}
	d := encoding.NewDecoder(properties)
	value, err := d.Any()
	entries, _ := value.(encoding.Map)
	if refusal != nil || err != nil || len(entries) == 0 {
		return nil
	}
	entries[0].Value = full
	resolved, err := encoding.AppendAny(nil, entries)
	if err != nil {
		return nil
	}
	return resolved
}

// forLink replaces an unauthorized-access error in v by the error with which Qpid Dispatch refuses a link.
func forLink(v Verdict) Verdict {
	if v.Err != nil && v.Err.Condition == amqp.CondUnauthorizedAccess {
		v.Err = errLink
	}
	return v
}
