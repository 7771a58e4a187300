package edges

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/peer/admission"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// This file tells an edge router which of its clients' links have a link route here (wire/lookup.go).

const (
	lookupCredit  = 250
	lookupMessage = 64 << 10 // bytes
)

// answerLookups answers the attach of the link on which the edge router asks whether addresses are link routes.
func (e *Edge) answerLookups(r *admission.Request) {
	resolve := r.ResolveRouted()
	l := links.NewControlReceiver(r.Attach, links.ControlReceiverOptions{
		Credit: lookupCredit, MaxMessageSize: lookupMessage,
		Deliver: func(m links.ControlMessage) {
			text, sends, err := qd.DecodeTracked(m.Bytes)
			if err != nil {
				m.Done(messaging.Rejected(amqp.Errorf(amqp.CondDecodeError, "%v", err)))
				return
			}
			var routed, leads bool
			if full, allowed := resolve(text, sends); allowed { // any other address looks like one without a route
				routed, leads = e.Edges.Routes.Lookup(full, sends)
			}
			m.Done(wire.LookupAnswer(routed, leads))
		},
	})
	reply := qd.Reply(r.Attach)
	reply.MaxMessageSize = lookupMessage
	if r.MayManage() {
		reply.OfferedCapabilities = []amqp.Symbol{wire.CapManage}
	}
	r.Answer(l, reply, nil)
}

// watchRoutes starts telling the edge router the patterns of the link routes on which clients send. A confined edge router must not
// learn the names of others' addresses, so it gets only the pattern "#", for as long as some route may match in its tenant, if it has one.
func (e *Edge) watchRoutes(r *admission.Request) (cancel func()) {
	if !r.Restricted() {
		return e.Edges.Routes.Watch(e.tracking.note)
	}
	tenant := string(r.Tenant())
	matching := 0 // guarded by the lock of the routes
	return e.Edges.Routes.Watch(func(key string, has bool) {
		had := matching > 0
		switch pattern := strings.TrimPrefix(key, wire.KeyInbound); {
		case pattern == "":
			e.tracking.note(key, has)
		case !mayMatchIn(tenant, pattern):
		case has:
			matching++
		default:
			matching--
		}
		if had != (matching > 0) {
			e.tracking.note(wire.KeyInbound+address.AnyTokens, !had)
		}
	})
}

// mayMatchIn reports whether a pattern in normal form can match an address that begins with a tenant's prefix.
func mayMatchIn(tenant, pattern string) bool {
	for word := range strings.FieldsFuncSeq(tenant, func(c rune) bool { return c == '.' || c == '/' }) {
		var want string
		want, pattern, _ = strings.Cut(pattern, "/")
		if want == address.AnyTokens {
			return true
		}
		if want != word && want != address.AnyToken {
			return false
		}
	}
	return pattern != ""
}
