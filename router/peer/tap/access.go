package tap

import (
	"cmp"
	"crypto/rand"
	"net/netip"
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/wire"
)

// A Caller is a client or an edge router, as described by the router to which it is connected. Other routers apply their
// own policy to this description.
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

// manages reports whether p may make changes at a management address.
func manages(p access.Principal, text string) bool {
	return cmp.Or(p.Decide(access.Send, text).Err, p.Decide(access.ChangeRouter, "").Err) == nil
}

func denied(format string, args ...any) *amqp.Error {
	return amqp.Errorf(amqp.CondUnauthorizedAccess, format, args...)
}

// permit returns an error unless the caller p may tap source at this router.
func permit(p access.Principal, source string, policy bool) *amqp.Error {
	action := access.TapWithoutPolicy
	if policy {
		action = access.Tap
	}
	return p.Decide(action, source).Err
}

// describe returns the client or edge router at the other end of a connection. It is called under the connection's lock.
func (p *Peer) describe() Caller {
	c := p.Caller()
	c.ManagesInterior = manages(p.Principal(), "_topo/0/"+anyRouter+"/"+address.Management)
	c.ManagesEdges = manages(p.Principal(), "_edge/"+anyRouter+"/"+address.Management)
	return c
}

func isSluice(c *transport.Conn) bool { return wire.IsSluice(c.Remote()) }

// checkOrigin refuses an attach that a router may have relayed for a client, which would then act with that router's
// authority. A dynamic source is link-routed by its node properties, whatever its address. Routers of other products may
// route any source.
func (t *tap) checkOrigin(source *messaging.Source) *amqp.Error {
	switch {
	case source.Dynamic:
		return denied("the source of a tap must not be dynamic")
	case t.peer.Kind != Client && !isSluice(t.conn):
		return denied("only a sluice router can pass a tap on; connect the client to one")
	}
	return nil
}

// authorizePeer checks that the client or edge router at the other end of the tap's link may tap source. It is called under
// the lock of the connection.
func (ts *Taps) authorizePeer(p *Peer, source string) (Caller, *amqp.Error) {
	c := p.describe()
	refusal := permit(p.Principal(), source, ts.HasPolicy())
	if refusal != nil && p.Kind != Client {
		return c, denied("the edge router's own login needs the permission too: %s", refusal.Description)
	}
	return c, refusal
}

// authorizeRemote checks that all callers, which are connected to other routers, may tap source.
func (ts *Taps) authorizeRemote(callers []Caller, source string) *amqp.Error {
	for _, c := range callers {
		p, policy, refusal := ts.Decide(c)
		if refusal != "" {
			return denied("%s", refusal)
		}
		if !policy {
			p = c.asDescribed(ts.Identity.Edge)
		}
		if err := permit(p, source, policy); err != nil {
			return err
		}
	}
	return nil
}

// asDescribed returns the caller's Principal for a router without a policy, which relies on the rights that the caller's
// own router has reported.
func (c *Caller) asDescribed(atEdge bool) access.Principal {
	mayChange := c.ManagesInterior
	if atEdge {
		mayChange = c.ManagesEdges
	}
	if mayChange {
		return access.Principal{User: c.User}
	}
	return access.Principal{User: c.User, Rights: access.ReadOnlyRights("at the caller's own router")}
}

// inTenant returns source without the tenant prefix, as an edge router of that tenant knows it, and reports whether source
// lies within the tenant.
func inTenant(source, tenant string) (string, bool) {
	short, ok := strings.CutPrefix(source, tenant)
	return short, ok && short != ""
}
