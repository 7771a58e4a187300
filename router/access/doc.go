// Package access decides who may reach what.
//
// When a connection opens, package policy turns its listener, login and vhost into a Principal. Every way to an
// address or to management then calls Principal.Decide, which applies the Rights of the group and the address
// space of the tenant. A link is decided about when it attaches and when the rules change. A message is decided
// about only if it names its target or its user, or is a management request.
package access
