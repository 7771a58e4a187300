package tap

import (
	"crypto/rand"
	"net/netip"
	"strings"

	"sluice/amqp"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/internal/subscription"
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
		return denied("user %.128q may not tap: without a policy, only those who may change the router can; log in, or connect from the router's machine", user)
	case rights == nil:
		return nil
	case subscription.IsPattern(source) && rights.Subscribe(source, false) != nil:
		return denied("%q matches addresses that user %.128q may not receive from; use a narrower pattern, or extend the sources of the user's group", source, user)
	case !subscription.IsPattern(source) && !rights.May(false, source):
		return denied("user %.128q may not receive from %q; add it to the sources of the user's group", user, source)
	}
	return nil
}

// authorizePeer decides about the client or edge router at the other end of the tap's link. It is called under
// the lock of the connection.
func (ts *Taps) authorizePeer(p *Peer, source string) (Caller, *amqp.Error) {
	c, rights := p.Caller(), p.Rights
	c.ManagesInterior = manages(rights, "_topo/0/"+anyRouter+"/"+address.Management)
	c.ManagesEdges = manages(rights, "_edge/"+anyRouter+"/"+address.Management)
	if p.Tenant != "" {
		return c, denied("taps are not available at a multiTenant listener; connect to another listener, and tap %q", string(p.Tenant)+source)
	}
	return c, permit(c.User, source, ts.HasPolicy(), rights, manages(rights, address.Management))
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
