package tap

import (
	"crypto/rand"
	"net/netip"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/internal/addressing/subscription"
	"sluice/router/qd"
)

// A Caller is a client or an edge router, as the router knows it to which it is connected. Other routers apply their
// own policy to it.
type Caller struct {
	User   string     `json:"user"`
	Alias  string     `json:"alias,omitempty"`
	Groups []string   `json:"groups,omitempty"`
	Vhost  string     `json:"vhost,omitempty"`
	Host   netip.Addr `json:"host,omitzero"`
	// Whether it may change all other interior routers, and all edge routers, by management.
	ManagesInterior bool `json:"interior,omitempty"`
	ManagesEdges    bool `json:"edges,omitempty"`
}

// anyRouter is an ID that no rule names.
var anyRouter = rand.Text()

// manages reports whether rights allow changes at a management address.
func manages(r *access.Rights, text string) bool { return r == nil || !r.ReadOnly && r.May(true, text) }

func denied(format string, args ...any) *amqp.Error {
	return amqp.Errorf(amqp.CondUnauthorizedAccess, format, args...)
}

// permit decides about one caller at this router.
func permit(user, source string, policy bool, rights *access.Rights, mayChange bool) *amqp.Error {
	switch {
	case policy && (rights == nil || !rights.Tap):
		return denied("user %.128q may not tap; set allowTap: yes in the user's group", user)
	case !policy && !mayChange:
		return denied("user %.128q may not tap: without a policy, only those who may change the router can; connect as a user who may, for example from the router's machine, or set allowTap in a policy", user)
	case rights == nil:
		return nil
	case subscription.IsPattern(source) && rights.Subscribe(source, false) != nil:
		return denied("%q matches addresses that user %.128q may not receive from; use a narrower pattern, or extend the sources of the user's group", source, user)
	case !subscription.IsPattern(source) && !rights.May(false, source):
		return denied("user %.128q may not receive from %q; add it to the sources of the user's group", user, source)
	}
	return nil
}

// describe returns the client or edge router at the other end of a connection. It is called under the lock of that.
func (p *Peer) describe() Caller {
	c := p.Caller()
	c.ManagesInterior = manages(p.Rights, "_topo/0/"+anyRouter+"/"+address.Management)
	c.ManagesEdges = manages(p.Rights, "_edge/"+anyRouter+"/"+address.Management)
	return c
}

func isSluice(c *transport.Conn) bool {
	return slices.Contains(c.Remote().OfferedCapabilities, qd.CapSure)
}

// checkOrigin refuses an attach that a router may have relayed for a client, who would then speak with that router's
// authority. A dynamic source is link-routed by its node properties, whatever its address. Other products may route any.
func (t *tap) checkOrigin(source *messaging.Source) *amqp.Error {
	switch {
	case source.Dynamic:
		return denied("the source of a tap must not be dynamic")
	case t.peer.Kind != Client && !isSluice(t.conn):
		return denied("only a sluice router can pass a tap on; connect the client to one")
	}
	return nil
}

// authorizePeer decides about the client or edge router at the other end of the tap's link. It is called under
// the lock of the connection.
func (ts *Taps) authorizePeer(p *Peer, source string) (Caller, *amqp.Error) {
	c, rights := p.describe(), p.Rights
	if p.Tenant != "" {
		return c, denied("taps are not available at a multiTenant listener; connect to another listener, and tap %q", string(p.Tenant)+source)
	}
	refusal := permit(c.User, source, ts.HasPolicy(), rights, manages(rights, address.Management))
	if refusal != nil && p.Kind != Client {
		return c, denied("the edge router's own login needs the permission too: %s", refusal.Description)
	}
	return c, refusal
}

// authorizeRemote decides about callers that are connected to other routers.
func (ts *Taps) authorizeRemote(callers []Caller, source string) *amqp.Error {
	for _, c := range callers {
		rights, policy, refusal := ts.Decide(c)
		if refusal != "" {
			return denied("%s", refusal)
		}
		mayChange := c.ManagesInterior
		if ts.Identity.Edge {
			mayChange = c.ManagesEdges
		}
		if err := permit(c.User, source, policy, rights, mayChange); err != nil {
			return err
		}
	}
	return nil
}

// inTenant returns the source as an edge router knows it that belongs to a tenant.
func inTenant(source, tenant string) (string, bool) {
	short, ok := strings.CutPrefix(source, tenant)
	return short, ok && short != ""
}
