package routes

import (
	"cmp"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/broker/relay"
	"sluice/router/broker/tether"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// A JMS client unsubscribes with a link that has the subscription's name and no source, so no address selects a route.
// Instead the brokers of all outbound routes are asked in turn. An edge router leaves the brokers behind its uplink to the
// interior router, which sends the link to each router that has such brokers, with that router's ID in a capability.

// A search is a link without a source on its way from broker to broker.
type search struct {
	table   *Table
	client  *Client
	attach  Attach
	pending []candidate

	asked   bool        // a broker has answered that it has no such subscription
	outage  *amqp.Error // why a broker could not be asked
	refusal *amqp.Error // the first refusal other than "not found" or an outage
	denied  *amqp.Error // why the policy has ruled out a container
}

// A candidate is a broker, or a router that leads to brokers.
type candidate struct {
	destination
	pattern address.Pattern
}

// search routes a link without a source, and reports whether it has taken the link. It returns false if resumable links are
// not allowed, or if the link of a local client has no candidate and no error to report.
func (t *Table) search(c *Client, a Attach) bool {
	if !t.Resumable {
		return false
	}
	attach := *a.Attach
	at := ""
	attach.DesiredCapabilities = slices.DeleteFunc(slices.Clone(attach.DesiredCapabilities), func(s amqp.Symbol) bool {
		id, is := strings.CutPrefix(string(s), wire.CapSearchAt)
		if is && c.Router {
			at = id
		}
		return is
	})
	a.Attach = &attach
	s := &search{table: t, client: c, attach: a}
	s.collect(at)
	if t.Beyond != nil && !c.Router {
		if up := t.Beyond.Conn(); up != nil && tether.Negotiated(up) {
			s.pending = append(s.pending, candidate{destination: destination{conn: up, router: "uplink"}})
			s.outage = nil
		}
	}
	if !c.Router && len(s.pending) == 0 && s.outage == nil && s.denied == nil {
		return false
	}
	s.next()
	return true
}

// collect finds the candidates of the router with the ID at, or of all routers if that is empty.
func (s *search) collect(at string) {
	t, from := s.table, s.attach.Endpoint.Conn()
	seen := make(map[destination]bool)
	// If complete is false, this router answers only for its own brokers, and the asking router knows about other outages.
	complete := !s.client.Router || (at == "" && !t.Self.Edge)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trees[Out].All(func(pattern address.Pattern, p *place) bool {
		served := len(p.here) > 0
		for _, d := range slices.Concat(p.here, p.there) {
			via := t.way(d, from)
			served = served || via != nil
			key := destination{conn: d.conn, router: d.router}
			if via == nil || seen[key] || (at != "" && at != cmp.Or(d.router, t.Self.ID)) {
				continue
			}
			if denied := d.authorizeRoute(); denied != nil {
				s.denied = denied
				continue
			}
			seen[key] = true
			if (d.far() && tether.Negotiated(via)) || (!d.far() && keepsSubscriptions(via)) {
				d.via = via
				s.pending = append(s.pending, candidate{d, pattern})
			}
		}
		if !served && complete {
			s.outage = amqp.Errorf(relay.CondLost, "no broker is connected for the link route %q", pattern.String())
		}
		return true
	})
	if at != "" && at != t.Self.ID && len(s.pending) == 0 {
		s.outage = amqp.Errorf(relay.CondLost, "the router %.256q cannot be reached", at)
	}
}

// authorizeRoute refuses a container whose policy does not let it serve the route that leads to it. The address of the
// subscription is not known, and brokers answer with the name of its queue.
func (d destination) authorizeRoute() (denied *amqp.Error) {
	if d.access == nil {
		return nil
	}
	prefix := strings.TrimRight(strings.TrimSuffix(d.route.Text, address.AnyTokens), "./")
	for _, text := range []string{d.route.Text, prefix + ".#", prefix + "/#", prefix} {
		if denied = d.access.Authorize(true, text); denied == nil {
			break
		}
	}
	return denied
}

// next asks the next candidate, or answers the client if none is left.
func (s *search) next() {
	if len(s.pending) == 0 {
		s.attach.Answer(nil, nil, s.failure())
		return
	}
	to := s.pending[0]
	s.pending = s.pending[1:]
	a := s.attach
	attach := *s.attach.Attach
	if to.conn == nil { // another interior router
		searchAt := amqp.Symbol(wire.CapSearchAt + to.router)
		attach.DesiredCapabilities = append(slices.Clip(attach.DesiredCapabilities), searchAt)
	}
	a.Attach, a.Answer = &attach, s.answered
	a.LookupOnly = a.LookupOnly || to.authorize(Out, address.AnyTokens) != nil
	s.table.begin(s.client, a, Out, to.destination, to.hop(), "", to.pattern)
}

func (s *search) answered(l transport.Link, reply *frames.Attach, err *amqp.Error) {
	switch {
	case err == nil:
		s.attach.Answer(l, reply, nil)
		return
	case err.Condition == amqp.CondNotFound:
		s.asked = true
	case err.Condition == relay.CondLost:
		s.outage = err
	case err.Condition == qd.CondNoRoute:
		// Qpid Dispatch cannot search, and gives this answer to every link without a source, so waiting would not help.
		// The condition is replaced because retry.answered would take "no route" for an outage, and try again.
		s.refusal = cmp.Or(s.refusal, amqp.Errorf(amqp.CondPreconditionFailed,
			"a router could not ask its broker for the durable subscription; check that it is connected, and replace any Qpid Dispatch router between client and broker"))
	default:
		s.refusal = cmp.Or(s.refusal, err)
	}
	s.next()
}

// failure returns the error for the client when no candidate has accepted the link. If one broker is unavailable and another
// has answered, the error is not a temporary one: the outage must not delay a client that may have nothing to do with that
// broker.
func (s *search) failure() *amqp.Error {
	name := s.client.ownName(s.attach.Name)
	switch {
	case s.refusal != nil:
		return s.refusal
	case s.outage == nil && s.denied != nil && !s.asked:
		return s.denied
	case s.outage == nil:
		return amqp.Errorf(amqp.CondNotFound, "there is no durable subscription %.256q", name)
	case s.asked:
		return amqp.Errorf(amqp.CondPreconditionFailed, "the connected brokers have no durable subscription %.256q, but another might: %s", name, s.outage.Description)
	}
	return s.outage
}
