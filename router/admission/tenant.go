package admission

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/internal/addressing/reserved"
)

// A Tenant is a vhost with addresses of its own: the queue q of vhost v is v/q for everybody else.
// This is the only place that knows both names. What comes in gets the long one, and what goes
// out the short one. Addresses inside of routers are the same for all, but services are refused.
type Tenant string

// NewTenant returns the tenant of a vhost. It refuses names that would lead out of their space.
func NewTenant(vhost string) (Tenant, *amqp.Error) {
	if vhost == "" {
		return "", amqp.Errorf(amqp.CondInvalidField, "the listener is multiTenant: the client must send the name of its tenant as the hostname in its open frame")
	}
	long := vhost + "/q"
	if strings.ContainsAny(vhost, "/") || vhost[0] == '_' || address.Trim(long) != long {
		return "", amqp.Errorf(amqp.CondInvalidField, "the hostname %q cannot be the name of a tenant: it must not begin with _ or contain /", vhost)
	}
	return Tenant(vhost + "/"), nil
}

// long returns the name by which everybody else knows an address of the tenant.
func (t Tenant) long(text string) (string, *amqp.Error) {
	if t == "" || text == "" {
		return text, nil
	}
	switch name := address.Parse(text, address.Identity{}); {
	case name.Class != address.Mobile && !routerService(text):
		return text, nil
	case !reserved.Routable(name): // under its long name, anybody could pose as the service
		return "", amqp.Errorf(amqp.CondNotAllowed, "%q is not available at a multiTenant listener; connect to another listener", text)
	}
	short := address.Trim(text)
	long := string(t) + short
	if address.Trim(long) != long {
		return "", t.ambiguous(text)
	}
	return long, nil
}

// routerService reports whether an address below _local, _topo or _edge names a service, at any router.
// Services act on the whole router and reply to any address, so they would lead out of the tenant.
func routerService(text string) bool {
	text = strings.TrimRight(text, "./")
	return reserved.Service(text[strings.LastIndexByte(text, '/')+1:])
}

// ambiguous refuses an address whose long name other routers would take for another one.
func (t Tenant) ambiguous(text string) *amqp.Error {
	plain := address.Trim(text)
	for plain != "" && address.Trim(string(t)+plain) != string(t)+plain {
		plain = t.short(address.Trim(string(t) + plain))
	}
	if plain == "" {
		return empty(text)
	}
	return amqp.Errorf(amqp.CondInvalidField, "the address %q is ambiguous at a multiTenant listener; use %q instead", text, plain)
}

// short is the opposite of long.
func (t Tenant) short(text string) string { return strings.TrimPrefix(text, string(t)) }

// attach returns what a peer has asked for, with long names.
func (t Tenant) attach(a *frames.Attach) (*frames.Attach, *amqp.Error) {
	if t == "" {
		return a, nil
	}
	b := *a
	var refusal *amqp.Error
	if a.Role == amqp.RoleSender && a.Target.Target != nil {
		target := *a.Target.Target
		target.Address, refusal = t.long(target.Address)
		b.Target = messaging.TargetField{Target: &target}
	}
	if a.Role == amqp.RoleReceiver && a.Source != nil {
		source := *a.Source
		source.Address, refusal = t.long(source.Address)
		b.Source = &source
	}
	return &b, refusal
}

// answer puts short names into the answer to an attach.
func (t Tenant) answer(reply *frames.Attach) {
	if t == "" || reply == nil {
		return
	}
	if s := reply.Source; s != nil && strings.HasPrefix(s.Address, string(t)) {
		source := *s
		source.Address = t.short(s.Address)
		reply.Source = &source
	}
	if f := reply.Target.Target; f != nil && strings.HasPrefix(f.Address, string(t)) {
		target := *f
		target.Address = t.short(f.Address)
		reply.Target.Target = &target
	}
}
