package admission

import (
	"unsafe"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/broker/relay"
)

// Principal returns who the peer is and what it may do. It is called under the connection's lock.
func (c *Connection) Principal() access.Principal {
	return access.Principal{User: c.User, Rights: c.Rights, Tenant: string(c.Tenant)}
}

// SetRights sets Rights for future links, and the rate limit for all. It is called under the connection's lock, after Tenant is set.
func (c *Connection) SetRights(r *access.Rights) {
	before := c.Rights
	c.Rights = r
	c.reviewRate(before)
	c.principal.Store(new(c.Principal()))
	if c.routedTo.Load() {
		c.router.Routes.Review(c)
	}
}

// MayServe reports whether Authorize may allow some address of a link route.
func (c *Connection) MayServe(peerSends bool, route address.Pattern) bool {
	c.routedTo.Store(true)
	p := c.principal.Load()
	return p == nil || p.Rights.MayServe(peerSends, p.Tenant, route)
}

// Authorize implements containers.Authorizer. An auto-link or link route may use an address only if the peer could attach to
// that address itself.
func (c *Connection) Authorize(peerSends bool, text string) *amqp.Error {
	p := c.principal.Load()
	action := access.ServeSenders
	if p == nil {
		return nil
	}
	if peerSends {
		action = access.ServeReceivers
	} else if s, hidden := subscription.Parse(text); hidden { // the rights apply to the topics of a subscription
		action, text = access.ServeSubscription, s.Source()
	}
	return p.Decide(action, text).Err
}

// decideLink decides about an attach, given the subscription that it asks for, if any.
func decideLink(p access.Principal, a *frames.Attach, s *subscription.Spec, links func() int) access.Verdict {
	asked := a
	if s != nil { // the rights apply to the topics of a subscription
		asked = withAddress(a, Tenant(p.Tenant).visible(s))
	}
	v := p.Attach(asked, links)
	if s != nil && v.Err == nil {
		v.Address, v.Err = Tenant(p.Tenant).long(a.Source.Address)
	}
	return v
}

// withAddress returns an attach whose terminus at the router's end has the address text: a itself if it already has,
// otherwise a copy.
func withAddress(a *frames.Attach, text string) *frames.Attach {
	if wanted(a) == text {
		return a
	}
	b := *a
	if a.Role == amqp.RoleSender {
		b.Target.Target = new(*a.Target.Target)
		b.Target.Target.Address = text
	} else {
		b.Source = new(*a.Source)
		b.Source.Address = text
	}
	return &b
}

// withResolvedNode returns a, or a copy of it in which a tenant's dynamic node is routed by its full name.
func withResolvedNode(p access.Principal, a *frames.Attach) *frames.Attach {
	if p.Tenant == "" {
		return a
	}
	b := *a
	switch s, t := a.Source, a.Target.Target; {
	case a.Role == amqp.RoleSender && t != nil && t.Dynamic:
		b.Target.Target = new(*t)
		b.Target.Target.DynamicNodeProperties = p.ResolveNode(t.DynamicNodeProperties)
	case a.Role == amqp.RoleReceiver && s != nil && s.Dynamic:
		b.Source = new(*s)
		b.Source.DynamicNodeProperties = p.ResolveNode(s.DynamicNodeProperties)
	}
	return &b
}

// decideSubscription decides whether p may receive from every address that a valid subscription can match.
func decideSubscription(p access.Principal, s *subscription.Spec) access.Verdict {
	if s.IsUpstream() {
		return access.Verdict{Err: amqp.Errorf(amqp.CondUnauthorizedAccess, "an upstream subscription cannot have receivers")}
	}
	action := access.Subscribe
	if s.Share != "" && !s.OwnedBy(p.User) {
		action = access.SubscribeShared
	}
	return p.Decide(action, Tenant(p.Tenant).visible(s))
}

// decideTo decides about the target of an anonymous message. It returns the full name only if that differs from to.
func (c *Connection) decideTo(to []byte) (renamed string, refusal *amqp.Error) {
	v := c.Principal().Decide(access.Send, borrow(to))
	if v.Err != nil {
		c.denial = v
		return "", v.Err
	}
	if v.Address == string(to) {
		return "", nil
	}
	return v.Address, nil
}

// borrow returns b as a string without copying it, which saves an allocation for each message. The string must not be kept.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// denyLink records the verdict that refuses a link for TakeRule, and returns the error for the peer. It calls OnDenied if
// the refusal comes from the peer's group.
func (c *Connection) denyLink(peer amqp.Role, v access.Verdict) *amqp.Error {
	c.denial = v
	if c.OnDenied != nil && c.isGroup(v.Rule) {
		c.OnDenied(peer)
	}
	return v.Err
}

func (c *Connection) isGroup(rule string) bool { return c.Rights != nil && rule == c.Rights.By }

// TakeRule returns the access rule behind a refusal that is being reported, or "", and clears the recorded verdict. The
// result byGroup is true for the rule of a group, and false for that of a tenant.
func (c *Connection) TakeRule(r transport.Refusal) (rule string, byGroup bool) {
	v := c.denial
	c.denial = access.Verdict{}
	switch {
	case v.Err != nil && v.Err.Condition == r.Err.Condition:
		return v.Rule, c.isGroup(v.Rule)
	case c.Rights != nil && r.Messages > 0 && r.Err.Condition == amqp.CondUnauthorizedAccess:
		return c.Rights.By, true
	}
	return "", false
}

// reauthorize checks a link that the router has opened against the current rights. The links that carry streamed messages to
// an edge router are not checked: they have no address of their own, and serve links that the edge router has attached.
func (c *Connection) reauthorize(l transport.Link) *amqp.Error {
	autoLink := c.peer.Class() == links.Endpoint
	switch l := l.(type) {
	case *relay.Receiver:
		return c.Authorize(true, l.Info().Address)
	case *relay.Sender:
		return c.Authorize(false, l.Info().Address)
	case *links.Receiver:
		if autoLink {
			return c.Authorize(true, l.Info().Address)
		}
	case *links.Sender:
		if s, hidden := subscription.ParseKey(l.Info().Key); hidden && autoLink {
			return c.Authorize(false, s.Name())
		}
		if autoLink {
			return c.Authorize(false, l.Info().Address)
		}
	}
	return nil
}

// Downlink decides whether the peer may act as the edge router id.
func (r *Request) Downlink(id string) *amqp.Error {
	c := r.conn
	if c.VerifiedID && id != c.Container {
		return amqp.Errorf(amqp.CondUnauthorizedAccess, "the listener has peerIds, so the edge router's ID %.128q must be its container-id %.128q", id, c.Container)
	}
	if v := c.decideEdgeID(id); v.Err != nil {
		return c.denyLink(r.Role, v)
	}
	return nil
}

func (c *Connection) decideEdgeID(id string) access.Verdict {
	return c.Principal().Decide(access.ClaimEdge, id)
}

// mayReceive reports whether the peer could attach a receiver to an ordinary address.
func (c *Connection) mayReceive(text string) bool {
	return c.Principal().Decide(access.Receive, text).Err == nil
}

// resolveRouted implements Request.ResolveRouted. All tenants share the route for transactions, and a link to it is decided when it
// attaches, so that the client learns which permission is missing.
func (c *Connection) resolveRouted(text string, sends bool) (full string, allowed bool) {
	action := access.Receive
	if sends {
		action = access.Send
	}
	if sends && text == "$coordinator" {
		return text, true
	}
	v := c.Principal().Decide(action, text)
	return v.Address, v.Err == nil
}

// reportLocal calls Router.LocalRequest for each complete request in batch that is addressed to this router's management.
func (g *guard) reportLocal(r *links.Receiver, batch []*links.Delivery) {
	for _, d := range batch {
		if g.requests(d) && d.Complete() && g.staysHere(r, d) {
			g.of.router.LocalRequest(d.Content.Prefix(nil, int(d.Size())))
		}
	}
}
