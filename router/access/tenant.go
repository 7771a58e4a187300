package access

import (
	"regexp"
	"strings"

	"sluice/amqp"
	"sluice/router/address"
	reservedname "sluice/router/address/reserved"
)

const notForTenants = "not available to a tenant (a vhost with tenant: yes, or a multiTenant listener)"

// TenantPrefix returns Principal.Tenant for a vhost. It refuses names that would lead out of their address space.
func TenantPrefix(vhost string) (string, *amqp.Error) {
	if vhost == "" {
		return "", amqp.Errorf(amqp.CondInvalidField, "the listener is multiTenant: the client must send the name of its tenant as the hostname in its open frame")
	}
	full := vhost + "/q"
	if strings.Contains(vhost, "/") || vhost[0] == '_' || address.Trim(full) != full {
		return "", amqp.Errorf(amqp.CondInvalidField, "the hostname %q cannot be the name of a tenant: it must not begin with _ or contain /", vhost)
	}
	return vhost + "/", nil
}

// confine restricts a tenant to the actions listed here, and refuses all others. It returns two forms of text: own, as the
// tenant and its groups write it, and full, as the rest of the mesh knows it.
//
// The property x-opt-qd.address of a dynamic node names an address of the tenant, either by its short or by its full name.
func (p Principal) confine(action Action, text string) (own, full string, err *amqp.Error) {
	if p.Tenant == "" {
		return text, text, nil
	}
	switch action {
	case Send, createNode, Receive, Subscribe, SubscribeShared:
		full, err = p.qualify(action, text)
		return text, full, err
	case ServeSenders, ServeReceivers, ServeSubscription:
		own, inside := strings.CutPrefix(address.Trim(text), p.Tenant)
		if !inside && p.Rights.confines() { // without a policy, the link routes and auto-links alone say what a broker serves
			err = unauthorized("%.256q is outside the tenant of the container; give the container a vhost without tenant, and a listener without multiTenant", text)
		}
		return own, text, err
	case routeTargetNode, routeSourceNode:
		if strings.HasPrefix(address.Trim(text), p.Tenant) { // clients of 0.4 write the full name
			return text, text, nil
		}
		full, err = p.qualify(action, text)
		return text, full, err
	case sendAnonymously, transact, useCapability, SetPhase, NameUser, RelayUser, ClaimEdge, SendToSome, Share:
		return text, text, nil
	case Tap, TapWithoutPolicy:
		if text == "" {
			return "", "", unauthorized("searches are %s; ask an operator", notForTenants)
		}
		return "", "", unauthorized("taps are %s; an operator can tap %q", notForTenants, p.Tenant+text)
	default:
		return "", "", unauthorized("the request is %s", notForTenants)
	}
}

// qualify returns the full name of a tenant's address.
func (p Principal) qualify(action Action, text string) (string, *amqp.Error) {
	if text == "" {
		return "", nil
	}
	name := address.Parse(text, address.Identity{})
	if !reservedname.Routable(name) { // with the tenant's prefix on such a name, any client could pose as a service
		if p.mayUseInsideRouter(action, text) {
			return text, nil
		}
		return "", amqp.Errorf(amqp.CondNotAllowed, "%.256q is %s; it can use only its own addresses, and send replies", text, notForTenants)
	}
	full := p.Tenant + name.Text
	if address.Trim(full) != full {
		return "", p.ambiguous(text)
	}
	return full, nil
}

var (
	nameInsideRouter = regexp.MustCompile(`^(_local|_topo/[^/]+/[^/]+)/[^/]`)
	routersOwnName   = regexp.MustCompile(`\$|/_|/(qdhello|qdrouter|qdrouter\.ma)[./]*$`) // services, uplinks and the routing protocol
)

// mayUseInsideRouter reports whether a tenant may use a router-internal name, which is common to all tenants. No tenant can
// receive from such a name. So a message that a client of a multiTenant listener sends there, as Qpid Dispatch allows,
// reaches only the operator's applications.
func (p Principal) mayUseInsideRouter(action Action, text string) bool {
	if address.IsReply(text) {
		return action == Send || action == createNode
	}
	name := address.Trim(text)
	onlyAtListener := p.Rights == nil || !p.Rights.TenantVhost
	return action == Send && onlyAtListener && nameInsideRouter.MatchString(name) && !routersOwnName.MatchString(name)
}

// ambiguous returns the refusal of an address whose full name other routers would read as a different address.
func (p Principal) ambiguous(text string) *amqp.Error {
	plain := address.Trim(text)
	for plain != "" && address.Trim(p.Tenant+plain) != p.Tenant+plain {
		plain = strings.TrimPrefix(address.Trim(p.Tenant+plain), p.Tenant)
	}
	if plain == "" {
		return amqp.Errorf(amqp.CondInvalidField, "the address %q has nothing after its last slash", text)
	}
	return amqp.Errorf(amqp.CondInvalidField, "the address %q is ambiguous for a tenant; use %q instead", text, plain)
}
