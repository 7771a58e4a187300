package admission

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/relay"
)

// A scope is a snapshot of Rights and Tenant, for readers without the connection's lock.
type scope struct {
	rights *access.Rights
	tenant Tenant
}

// SetRights sets Rights for future links. It is called under the connection's lock, after Tenant is set.
func (c *Connection) SetRights(r *access.Rights) {
	c.Rights = r
	c.scope.Store(&scope{r, c.Tenant})
	if c.routedTo.Load() {
		c.router.Routes.Review(c)
	}
}

// MayServe reports whether Authorize may allow some address of a link route.
func (c *Connection) MayServe(peerSends bool, route address.Pattern) bool {
	c.routedTo.Store(true)
	s := c.scope.Load()
	return s == nil || s.rights.MayServe(peerSends, string(s.tenant), route)
}

// Authorize implements containers.Authorizer: an auto-link or link route gives the peer only what
// it could get by attaching to the address itself.
func (c *Connection) Authorize(peerSends bool, text string) *amqp.Error {
	s := c.scope.Load()
	if s == nil || s.rights == nil {
		return nil
	}
	if s.tenant != "" {
		var own bool
		if text, own = strings.CutPrefix(address.Trim(text), string(s.tenant)); !own {
			return amqp.Errorf(amqp.CondUnauthorizedAccess, "%.256q is outside the tenant of the container; connect it to a listener without multiTenant", text)
		}
	}
	if s.rights.May(peerSends, text) {
		return nil
	}
	attribute := "sources"
	if peerSends {
		attribute = "targets"
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "the policy does not let the container serve %.256q; add the address to the %s of its group", text, attribute)
}

// reauthorize checks a link that the router has opened against the current rights. Stream links to
// an edge router have no address of their own: they serve links that it has attached.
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
	refusal := c.Rights.Downlink(id)
	if refusal != nil {
		c.denied(r.Role)
	}
	return refusal
}

// reportLocal reports the requests in batch that are for this router's management.
func (g *guard) reportLocal(r *links.Receiver, batch []*links.Delivery) {
	for _, d := range batch {
		if g.requests(d) && d.Complete() && g.staysHere(r, d) {
			g.of.router.LocalRequest(d.Content.Prefix(nil, int(d.Size())))
		}
	}
}
