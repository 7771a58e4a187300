package routes

import (
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/broker/relay"
	"sluice/router/forward"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// An auto-link is shared by all clients, and may be at another broker connection than a transaction. In a session with a
// broker's coordinator, a link to a waypoint is therefore routed to the auto-link's queue. It follows the coordinator from
// router to router with the desired capability wire.CapWaypointPhase and its phase, and the router at the broker looks the
// auto-link up. That router confirms this by offering wire.CapWaypointPhase in its answer, because Qpid Dispatch may take
// the link for an ordinary one.

// A queue is where a link to a waypoint leads.
type queue struct {
	phase    byte
	autoLink *frames.Attach // nil if the broker is behind another router
}

// waypoint returns where a link goes if it is for a waypoint, in a session with a broker's coordinator. Otherwise
// ok is false.
func (t *Table) waypoint(c *Client, a Attach, d Direction, text string) (to destination, ok bool, refusal *amqp.Error) {
	name := address.Parse(text, t.Self)
	s := c.transacted(a.Endpoint.Session())
	phase, marked := markedPhase(c, a.Attach)
	if s == nil && marked {
		return to, true, amqp.Errorf(relay.CondLost, "the link to the transaction coordinator of the session has ended")
	}
	if s == nil || (c.Router && !marked) || (a.Open != nil && !a.Transacted) {
		return to, false, nil
	}
	if !c.Router {
		if phase, ok = t.phase(a.Attach, d, text); !ok {
			return to, false, nil
		}
	}
	to = s.at
	to.queue = &queue{phase: phase}
	if to.far() {
		return to, true, nil
	}
	if to.container != nil && t.AutoLink != nil {
		to.queue.autoLink, refusal = t.AutoLink(to.container, name.WithPhase(phase), d == Out)
	}
	switch autoLink := to.queue.autoLink; {
	case refusal != nil:
	case autoLink == nil:
		refusal = amqp.Errorf(amqp.CondNotAllowed, "the broker of this session's transactions has no autoLink for the waypoint %.256q; "+
			"a transaction cannot span two brokers, so use the waypoint in a session without transactions", text)
	case d == Out && len(autoLink.Source.Filter) > 0 && len(a.Source.Filter) > 0:
		refusal = amqp.Errorf(amqp.CondNotImplemented, "the autoLink of the waypoint %.256q has filters, so a transacted receiver cannot have its own", text)
	}
	return to, true, refusal
}

// MayBeQueue reports whether auto-links could serve a client's link with this address and these terminus capabilities. They
// do not serve a link with qd.waypoint or qd.fallback, because such a client itself stands in for the broker. T may be nil.
func (t *Table) MayBeQueue(text string, capabilities []amqp.Symbol) bool {
	_, may := t.queueName(text, capabilities)
	return may
}

func (t *Table) queueName(text string, capabilities []amqp.Symbol) (name address.Address, may bool) {
	if t == nil || t.Treatment == nil || slices.ContainsFunc(capabilities, standsIn) {
		return name, false
	}
	name = address.Parse(text, t.Self)
	return name, name.Class == address.Mobile
}

// IsWaypoint reports whether a client's link with this address and these terminus capabilities leads to a broker's queue
// through auto-links. T may be nil.
func (t *Table) IsWaypoint(text string, capabilities []amqp.Symbol) bool {
	name, may := t.queueName(text, capabilities)
	return may && hasPhases(t.Treatment(name))
}

func hasPhases(rule forward.Treatment) bool { return rule.Ingress != rule.Egress }

// IsQueue reports whether messages that clients send to an address are meant for a broker: it is a waypoint, or it has an
// out auto-link and no address section that makes it multicast.
func (t *Table) IsQueue(text string) bool {
	name, may := t.queueName(text, nil)
	if !may {
		return false
	}
	rule := t.Treatment(name)
	queue := hasPhases(rule) || ((rule.Default || rule.Distribution != forward.Multicast) && t.autoLinks.has(name.Text))
	return queue && rule.Distribution != forward.Unavailable && !address.Ambiguous(text) && reserved.Routable(name)
}

func standsIn(c amqp.Symbol) bool { return c == qd.CapFallback || prefixed(string(qd.CapWaypoint))(c) }

// phase returns the phase in which a client's link uses a waypoint. It returns false for other links, and where
// no single queue could replace the waypoint.
func (t *Table) phase(a *frames.Attach, d Direction, text string) (byte, bool) {
	var dynamic bool
	var capabilities []amqp.Symbol
	switch target := a.Target.Target; {
	case d == Out && a.Source != nil:
		dynamic = a.Source.Dynamic
		capabilities = a.Source.Capabilities
	case d == In && target != nil:
		dynamic = target.Dynamic
		capabilities = target.Capabilities
	default:
		return 0, false
	}
	if dynamic || !t.IsWaypoint(text, capabilities) {
		return 0, false
	}
	rule := t.Treatment(address.Parse(text, t.Self))
	if rule.Distribution == forward.Multicast || rule.Distribution == forward.Unavailable {
		return 0, false
	}
	if d == In {
		return '0' + rule.Ingress, true
	}
	return '0' + rule.Egress, true
}

func prefixed(prefix string) func(amqp.Symbol) bool {
	return func(s amqp.Symbol) bool { return strings.HasPrefix(string(s), prefix) }
}

// markedPhase returns the phase of a link that another router has sent after its coordinator.
func markedPhase(c *Client, a *frames.Attach) (phase byte, marked bool) {
	i := slices.IndexFunc(a.DesiredCapabilities, prefixed(wire.CapWaypointPhase))
	if !c.Router || i < 0 || len(a.DesiredCapabilities[i]) != len(wire.CapWaypointPhase)+1 {
		return 0, false
	}
	return a.DesiredCapabilities[i][len(wire.CapWaypointPhase)], true
}

func unmarked(capabilities []amqp.Symbol) []amqp.Symbol {
	if !slices.ContainsFunc(capabilities, prefixed(wire.CapWaypointPhase)) {
		return capabilities
	}
	return slices.DeleteFunc(slices.Clone(capabilities), prefixed(wire.CapWaypointPhase))
}

// adapt changes q so that the link leads to the queue. For a link that is not for a waypoint, w is nil, and adapt only
// removes wire.CapWaypointPhase from the desired capabilities.
func (w *queue) adapt(q *relay.Request, d Direction, text string) {
	q.Forward.DesiredCapabilities = unmarked(q.Forward.DesiredCapabilities) // a client must not be able to pass this capability on
	if w == nil {
		return
	}
	if w.autoLink == nil {
		phase := amqp.Symbol(wire.CapWaypointPhase + string(w.phase))
		q.Forward.DesiredCapabilities = append(slices.Clip(q.Forward.DesiredCapabilities), phase)
	} else {
		w.setTerminus(&q.Forward, d)
		q.Reverse = func(answer *frames.Attach) {
			readdress(answer, d, text)
			answer.OfferedCapabilities = append(answer.OfferedCapabilities, wire.CapWaypointPhase)
		}
	}
	if !q.FromRouter {
		q.Answer = requireQueue(q.Endpoint, q.Answer, text)
	}
}

// setTerminus replaces the terminus in a with that of the auto-link. A receiving client keeps its outcomes, its distribution
// mode and, if the auto-link has no filters, its filters.
func (w *queue) setTerminus(a *frames.Attach, d Direction) {
	if d == In {
		target := *w.autoLink.Target.Target
		target.ExpiryPolicy = transport.Expiry
		a.Target = messaging.TargetField{Target: &target}
		return
	}
	source := *w.autoLink.Source
	source.ExpiryPolicy = transport.Expiry
	source.DefaultOutcome = a.Source.DefaultOutcome
	source.Outcomes = a.Source.Outcomes
	source.DistributionMode = a.Source.DistributionMode // a browser must not consume
	if len(source.Filter) == 0 {
		source.Filter = a.Source.Filter
	}
	a.Source = &source
}

type answerFunc = func(transport.Link, *frames.Attach, *amqp.Error)

// requireQueue returns an answer function that refuses the client's link unless the reply offers wire.CapWaypointPhase,
// which shows that the router at the broker has attached the link to the queue.
func requireQueue(ep *transport.Endpoint, answer answerFunc, text string) answerFunc {
	return func(l transport.Link, reply *frames.Attach, refusal *amqp.Error) {
		switch {
		case refusal != nil:
			answer(nil, nil, explainNoRoute(refusal, text))
		case slices.Contains(reply.OfferedCapabilities, wire.CapWaypointPhase):
			reply.OfferedCapabilities = unmarked(reply.OfferedCapabilities)
			answer(l, reply, nil)
		default:
			if _, feed := l.(*links.Sender); !feed { // the relay ends, and leaves the endpoint to the answer
				l.Bind(ep)
				l.Gone(true)
			}
			answer(nil, nil, errDispatchOnPath(text))
		}
	}
}

// orAutoLink returns an answer function that falls back to the shared auto-link if the link to the queue is refused. A
// transaction for which the auto-link is not enough fails when it uses the link.
func orAutoLink(a Attach) answerFunc {
	return func(l transport.Link, reply *frames.Attach, refusal *amqp.Error) {
		if refusal != nil {
			a.Otherwise()
			return
		}
		a.Answer(l, reply, nil)
	}
}

// explainNoRoute replaces the refusal of an interior router of Qpid Dispatch, which has looked for a link route.
func explainNoRoute(refusal *amqp.Error, text string) *amqp.Error {
	if refusal.Condition == qd.CondNoRoute {
		return errDispatchOnPath(text)
	}
	return refusal
}

func errDispatchOnPath(text string) *amqp.Error {
	return amqp.Errorf(amqp.CondNotImplemented, "a router on the path to the broker cannot use the waypoint %.256q in a transaction; replace it with sluice, or use a linkRoute", text)
}
