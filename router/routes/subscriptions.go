package routes

import (
	"slices"
	"strconv"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/internal/filter"
	"sluice/router/relay"
)

// A broker names a subscription after the container-id and the link name. Clients share the
// router's container-id, so their identity goes into the link name. A broker with shared
// subscriptions ignores what follows the first "|", so there it must come before that:
//
//	durable                 NAME@CLIENT%USER
//	shared                  NAME@CLIENT%USER|SUFFIX
//	shared and global       NAME@%USER|SUFFIX, or NAME|SUFFIX without a user
//
// Earlier releases named a shared link NAME|SUFFIX@CLIENT%USER. A durable subscription that exists
// only under that name keeps it.

// Capabilities of the AMQP JMS mapping.
const (
	capShared     amqp.Symbol = "shared"
	capGlobal     amqp.Symbol = "global"
	capQueue      amqp.Symbol = "queue"
	capSharedSubs amqp.Symbol = "SHARED-SUBS"
)

var errNoLocal = amqp.Errorf(amqp.CondNotImplemented,
	"clients share the router's connection to the broker, so no-local would drop the messages of them all; remove it, or set connectionPerClient: yes in the connector")

// sharesSubscriptions reports whether a broker has shared subscriptions.
func sharesSubscriptions(broker *transport.Conn) bool {
	return slices.Contains(broker.Remote().OfferedCapabilities, capSharedSubs)
}

// keepsSubscriptions reports whether a broker is known to follow the JMS mapping. Others may take
// a link without a source for a protocol error, at the cost of all clients.
func keepsSubscriptions(broker *transport.Conn) bool {
	if sharesSubscriptions(broker) {
		return true
	}
	d := encoding.NewDecoder(broker.Remote().Properties)
	v, _ := d.Any()
	properties, _ := v.(encoding.Map)
	product, _ := properties.Get("product")
	return product == "ActiveMQ"
}

// resumes reports whether a link asks for a durable subscription by name alone.
func resumes(a *frames.Attach) bool { return a.Role == amqp.RoleReceiver && a.Source == nil }

// subscriptionKind returns those of the capabilities shared and global that apply to a receiver.
func subscriptionKind(a *frames.Attach) []amqp.Symbol {
	asked := a.DesiredCapabilities
	if a.Source != nil {
		asked = a.Source.Capabilities
	}
	switch shared := slices.Contains(asked, capShared); {
	case shared && slices.Contains(asked, capGlobal):
		return []amqp.Symbol{capShared, capGlobal}
	case shared || a.Source == nil: // a lookup finds shared subscriptions too
		return []amqp.Symbol{capShared}
	}
	return nil
}

// impersonates reports whether a name is like that of an authenticated user's subscription.
func impersonates(name string) bool {
	at := strings.LastIndexByte(name, '@')
	return at >= 0 && strings.Contains(name[at:], "%")
}

// scoped appends its owner to the name of a subscription.
func scoped(name, client string, global bool) string {
	if !global {
		return name + "@" + strings.ReplaceAll(client, "|", "_")
	}
	if _, user, ok := strings.Cut(client, "%"); ok {
		return name + "@%" + user
	}
	if strings.Contains(name, "@") { // or it could pass for another's
		return name + "@"
	}
	return name
}

// nameLink gives a link its names at the next hop, and says what happens if another link has them.
// It returns an error for a link that the broker cannot serve.
func (t *Table) nameLink(q *relay.Request, c *Client, to destination) *amqp.Error {
	a := q.Attach
	d := direction(a)
	alias := "~" + strconv.FormatUint(t.aliases.Add(1), 10)
	q.Forward.Name = c.linkName(a, d, to)
	q.Alias = q.Forward.Name + alias
	if q.Claims = &t.claims; outlives(a, d) {
		if q.Conflict = relay.Replace; q.Client.IsJMS() {
			q.Conflict = relay.Refuse
		}
	}
	if d == Out && !to.far() && to.queue == nil && keepsSubscriptions(q.To) {
		return nameSubscription(q, c.ownName(a.Name), alias)
	}
	return nil
}

// nameSubscription is nameLink for a receiver at a broker that follows the JMS mapping.
func nameSubscription(q *relay.Request, own, alias string) *amqp.Error {
	a, formerName := q.Attach, q.Forward.Name
	name, suffix, kind := own, "", []amqp.Symbol(nil)
	if sharesSubscriptions(q.To) {
		name, _, _ = strings.Cut(own, "|")
		suffix, kind = own[len(name):], subscriptionKind(a)
	}
	rename := func(q *relay.Request, name string) {
		if q.Forward.Name, q.Alias = name, name+alias; kind != nil && !strings.Contains(name, "|") {
			q.Alias = name + "|" + alias
		}
	}
	global := slices.Contains(kind, capGlobal)
	switch {
	case impersonates(name):
		formerName = scoped(name, q.Client.Name, global) + suffix
		rename(q, formerName)
	case kind != nil:
		rename(q, scoped(name, q.Client.Name, global)+suffix)
	case impersonates(own) && formerName == own: // the broker does not cut the name of an unshared one
		formerName = scoped(own, q.Client.Name, false)
		rename(q, formerName)
	}
	if global && q.Conflict != relay.Rename {
		q.Conflict = relay.Join
	}
	// Such a client got no shared subscription from earlier releases, which lacked this capability.
	wantsCapability := slices.Contains(a.DesiredCapabilities, capSharedSubs)
	if wantsCapability && sharesSubscriptions(q.To) {
		offerSharedSubs(q)
	}

	dropsOthers := hasNoLocal(a.Source) && (q.Pool == nil || !q.Pool.PerClient)
	durable := a.Source != nil && (a.Source.Durable != 0 || a.Source.Outlives())
	switch {
	case dropsOthers && !durable:
		return errNoLocal
	case dropsOthers: // one that exists stays readable
		q.Lookup = &relay.Lookup{Name: formerName, Capabilities: kind, Then: func(q *relay.Request, found *messaging.Source) *amqp.Error {
			if !hasNoLocal(found) {
				return errNoLocal
			}
			rename(q, formerName)
			return nil
		}}
	case durable && !wantsCapability && formerName != q.Forward.Name:
		q.Lookup = formerLookup(formerName, q.Forward.Name, kind, func(q *relay.Request) { rename(q, formerName) })
	}
	return nil
}

// formerLookup calls use if a subscription exists only under its former name. That name may be another client's, which
// must not take a subscription away from its backlog under the present one.
func formerLookup(former, present string, kind []amqp.Symbol, use func(*relay.Request)) *relay.Lookup {
	second := &relay.Lookup{Name: present, Capabilities: kind, Then: func(q *relay.Request, found *messaging.Source) *amqp.Error {
		if found == nil {
			use(q)
		}
		return nil
	}}
	return &relay.Lookup{Name: former, Capabilities: kind, Then: func(q *relay.Request, found *messaging.Source) *amqp.Error {
		if found != nil {
			q.Lookup = second
		}
		return nil
	}}
}

// hasNoLocal reports whether a source has a no-local filter that a broker would apply.
func hasNoLocal(s *messaging.Source) bool {
	return s != nil && !slices.Contains(s.Capabilities, capQueue) && filter.HasNoLocal(s.Filter)
}

// offerSharedSubs repeats in the answer to a link what the broker has offered in its open, which
// the client does not see.
func offerSharedSubs(q *relay.Request) {
	reverse := q.Reverse
	q.Reverse = func(answer *frames.Attach) {
		if reverse != nil {
			reverse(answer)
		}
		if !slices.Contains(answer.OfferedCapabilities, capSharedSubs) {
			answer.OfferedCapabilities = append(answer.OfferedCapabilities, capSharedSubs)
		}
	}
}
