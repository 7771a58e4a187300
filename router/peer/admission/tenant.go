package admission

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/router/access"
)

// A Tenant is a vhost with addresses of its own: the queue q of vhost v is v/q for everybody else.
// What comes in gets the long name from package access, and what goes out gets the short one here.
type Tenant string

// long returns the name by which everybody else knows an address of the tenant. It grants nothing.
func (t Tenant) long(text string) (string, *amqp.Error) {
	v := access.Principal{Tenant: string(t)}.Decide(access.Send, text)
	return v.Address, v.Err
}

// short is the opposite of long.
func (t Tenant) short(text string) string { return strings.TrimPrefix(text, string(t)) }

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
