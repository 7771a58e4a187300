package routes

import (
	"slices"
	"strconv"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/address/filter"
	"sluice/router/broker/relay"
)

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

// keepsSubscriptions reports whether a broker is known to follow the JMS mapping. Other brokers may take a link without a
// source for a protocol error, which would affect all clients that share the connection.
func keepsSubscriptions(broker *transport.Conn) bool {
	return sharesSubscriptions(broker) || broker.Quirks().ActiveMQ
}

// resumes reports whether a link asks for a durable subscription by name alone.
func resumes(a *frames.Attach) bool { return a.Role == amqp.RoleReceiver && a.Source == nil }

// onlyDurable reports whether a link may ask for a durable subscription although its expiry policy says that the source ends
// with the session. That is the default policy, and Artemis ignores it. Receivers of queues set the same field, for example
// at RabbitMQ 3, and several of them may have one name.
func onlyDurable(a *frames.Attach) bool {
	s := a.Source
	if a.Role != amqp.RoleReceiver || s == nil || s.Durable == 0 {
		return false
	}
	return !s.Outlives() && !s.Dynamic && !slices.Contains(s.Capabilities, capQueue)
}

// durableConflict returns the relay.Conflict at a broker for a link that is onlyDurable. Only the link to an unshared topic
// subscription is known to be the sole user of its name.
func durableConflict(a *frames.Attach) relay.Conflict {
	switch {
	case slices.Contains(a.Source.Capabilities, capShared):
		return relay.Join
	case isTopic(a, Out):
		return relay.Replace
	}
	return relay.Volatile
}

// subscriptionKind returns which of the capabilities "shared" and "global" apply to a receiver.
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

// nameLink sets the name and the alias that a link has at the next hop, and the relay.Conflict that applies if another link
// has the name. It returns an error for a link that the broker cannot serve.
func (t *Table) nameLink(q *relay.Request, c *Client, to destination) *amqp.Error {
	a := q.Attach
	d := direction(a)
	alias := "~" + strconv.FormatUint(t.aliases.Add(1), 10)
	q.Forward.Name = c.linkName(a, d, to)
	q.Alias = q.Forward.Name + alias
	q.Claims = &t.claims
	if outlives(a, d) {
		q.Conflict = relay.Replace
		if q.Client.IsJMS() {
			q.Conflict = relay.Refuse
		}
	}
	if d != Out || to.far() || to.queue != nil {
		return nil
	}
	own := c.ownName(a.Name)
	if keepsSubscriptions(q.To) {
		return nameSubscription(q, own, alias)
	}
	if onlyDurable(a) && isTopic(a, d) {
		q.Forward.Name = own + "@" + q.Client.Name
		q.Alias = q.Forward.Name + alias
		if q.Durable {
			q.Conflict = durableConflict(a)
		}
	}
	return nil
}

// nameSubscription is nameLink for a receiver at a broker that follows the JMS mapping.
func nameSubscription(q *relay.Request, own, alias string) *amqp.Error {
	a, n := q.Attach, subscriptionNameOf(q, own)
	rename := func(q *relay.Request, name string) {
		q.Forward.Name = name
		q.Alias = name + alias
		if n.kind != nil && !strings.Contains(name, "|") {
			q.Alias = name + "|" + alias
		}
	}
	useFormer := func(q *relay.Request, found *messaging.Source) *amqp.Error {
		if n.contested && !strings.HasSuffix(found.Address, n.former) { // the broker has cut the name
			return errContested(own)
		}
		if onlyDurable(a) && n.kind == nil {
			if found.Durable == 0 || slices.Contains(found.Capabilities, capQueue) { // another link happens to have the name
				return nil
			}
			q.Conflict = relay.Volatile // the name has no owner, so the link that uses it may be another client's
		}
		rename(q, n.former)
		return nil
	}
	rename(q, n.present)
	if q.Durable {
		q.Conflict = durableConflict(a)
	}
	if slices.Contains(n.kind, capGlobal) && q.Conflict != relay.Rename {
		q.Conflict = relay.Join
	}
	// A client that asks for SHARED-SUBS got no shared subscription from earlier releases, which lacked this capability.
	wantsCapability := slices.Contains(a.DesiredCapabilities, capSharedSubs)
	if (wantsCapability || n.kind != nil) && sharesSubscriptions(q.To) { // NMS expects it without asking
		offerSharedSubs(q)
	}

	dropsOthers := hasNoLocal(a.Source) && (q.Pool == nil || !q.Pool.PerClient)
	durable := a.Source != nil && (a.Source.Durable != 0 || a.Source.Outlives())
	renamed := n.former != n.present && ((durable && !wantsCapability) || (resumes(a) && !strings.Contains(own, "|") && q.Client.Tenant != ""))
	switch {
	case dropsOthers && !durable:
		return errNoLocal
	case n.contested && n.kind != nil && (renamed || dropsOthers):
		return errContested(own)
	case dropsOthers: // an existing no-local subscription stays readable
		q.Lookup = &relay.Lookup{Name: n.former, Capabilities: n.kind, Then: func(q *relay.Request, found *messaging.Source) *amqp.Error {
			if !hasNoLocal(found) {
				return errNoLocal
			}
			return useFormer(q, found)
		}}
	case renamed:
		q.Lookup = n.formerLookup(useFormer)
	}
	return nil
}

// formerLookup returns a Lookup that calls use if a subscription exists under the former name, and none under the present
// name. The second check is needed because the former name may belong to another client. Using it would then separate this
// client from its backlog under the present name.
func (n *subscriptionName) formerLookup(use func(*relay.Request, *messaging.Source) *amqp.Error) *relay.Lookup {
	return &relay.Lookup{Name: n.former, Capabilities: n.kind, Then: func(q *relay.Request, former *messaging.Source) *amqp.Error {
		if former == nil {
			return nil
		}
		q.Lookup = &relay.Lookup{Name: n.present, Capabilities: n.kind, Then: func(q *relay.Request, present *messaging.Source) *amqp.Error {
			if present != nil {
				return nil
			}
			return use(q, former)
		}}
		return nil
	}}
}

// hasNoLocal reports whether a source has a no-local filter that a broker would apply.
func hasNoLocal(s *messaging.Source) bool {
	return s != nil && !slices.Contains(s.Capabilities, capQueue) && filter.HasNoLocal(s.Filter)
}

// offerSharedSubs adds SHARED-SUBS to the answer to a link. The broker has offered it in its open, which the client does not
// see.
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
