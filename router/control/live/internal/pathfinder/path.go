package pathfinder

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/filter"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/management/trace"
	"sluice/router/forward"
	"sluice/router/forward/preview"
	"sluice/router/forward/rules"
	"sluice/router/forward/traffic"
)

// traceFilterSteps bounds the work of all filters for one trace query, to a few hundred milliseconds.
const traceFilterSteps = 20_000_000

// A pathFinder finds this router's steps of a trace, in the order of forwarding: link routes, lookup, exchange,
// subscriptions, destinations (destinations.go), fallback. It takes each decision from a preview that the data plane
// provides.
type pathFinder struct {
	*Router
	limit   int
	room    int // bytes left for steps
	subject string
	message filter.Message
	reached map[string]bool // by key, the addresses that bindings have led to, and whether each takes the message

	byConn map[*transport.Conn]*Connection // nil until it is needed
}

// A passage is a message at one address.
type passage struct {
	trace.Arrival
	from links.Provenance
}

// Trace implements trace.Tracer.
func (r *Router) Trace(q *trace.Query, at *trace.Arrival, s *trace.Step, room int) {
	t := &pathFinder{Router: r, limit: q.Limit, room: room, reached: map[string]bool{}}
	message := q.Message
	if len(message) == 0 {
		message, _ = (&messaging.Message{Body: ""}).Append(nil)
	}
	if m, err := messaging.DecodeMessage(message); err == nil && m.Properties != nil {
		t.subject = m.Properties.Subject
	}
	t.message.Reset(message, true)
	t.message.Limit(traceFilterSteps)
	t.arrive(s, passage{Arrival: *at})
}

func (t *pathFinder) id() string { return t.Shared.Identity.ID }

func (t *pathFinder) name(p passage) address.Address {
	return address.Parse(p.To, t.Shared.Identity).WithPhase(p.Phase)
}

// add puts a step below another one, and counts its bytes.
func (t *pathFinder) add(parent, s *trace.Step) *trace.Step {
	s.Name, s.Selector = trace.Clip(s.Name), trace.Clip(s.Selector)
	b, _ := json.Marshal(s)
	t.room -= len(b)
	parent.Steps = append(parent.Steps, s)
	return s
}

// fits reports whether another step may be listed below parent.
func (t *pathFinder) fits(parent *trace.Step) bool { return len(parent.Steps) < t.limit && t.room > 0 }

// more names the items that a trace leaves out, as in "2 more routers".
func more(n int, noun string) string { return problems.Count(n, "more "+noun) }

func (t *pathFinder) omit(parent *trace.Step, n int, what string) {
	if n > 0 {
		t.add(parent, &trace.Step{Kind: trace.Omitted, Name: more(n, what), Status: trace.Unknown, Reason: "not followed"})
	}
}

func (t *pathFinder) refuse(s *trace.Step, p passage, err *amqp.Error) {
	t.add(s, &trace.Step{Kind: trace.Address, Name: p.To}).Set(trace.Refused, "%s (%s)", trace.Clip(err.Description), err.Condition)
}

func (t *pathFinder) arrive(s *trace.Step, p passage) {
	switch p.Via {
	case trace.ViaLookup:
		t.answerLookup(s, p)
	case trace.ViaSender, trace.ViaAnonymous, trace.ViaBroker:
		t.enter(s, p)
	case trace.ViaLinkRoute:
		if !t.linkRoute(s, p) {
			s.Set(trace.Refused, "it has no link route for the address")
		}
	case trace.ViaEdge, trace.ViaEdgeRelay:
		t.fromEdge(s, p)
	case trace.ViaJob:
		t.jobFromEdge(s, p)
	default:
		t.fromInterior(s, p)
	}
}

// enter traces a message that enters the mesh at this router, from a client or a broker.
func (t *pathFinder) enter(s *trace.Step, p passage) {
	if interior, _ := t.uplink(); interior != "" && p.Uplink == nil && !reserved.Name(t.name(p)) {
		s.Next = &trace.Arrival{Router: interior, Via: trace.ViaLookup, From: t.id(), To: p.To, Phase: p.Phase, Then: &p.Arrival}
		s.Next.JobsMade = t.makesJobs(t.Shared.Table.Preview(t.name(p), true).Preview().Subscriptions(nil, false))
		return
	}
	if p.Via != trace.ViaBroker && t.linkRoute(s, p) {
		return
	}
	var a *forward.Address
	var refusal *amqp.Error
	otherwise := trace.Verdict{Status: trace.Waits, Reason: "there is no receiver, so senders get no credit"}
	released := trace.Verdict{Status: trace.Released, Reason: "there is no receiver"}
	// A job is treated as on a link to the address. A queue that accepts jobs on arrival gives credit without a worker.
	if rule := t.Shared.Treatment(t.name(p)); (p.Via == trace.ViaAnonymous && rule.WorkQueue) || (p.Via == trace.ViaSender && rule.AcceptsOnArrival()) {
		p.Via = trace.ViaSender
		otherwise.Reason = "there is no receiver, so the message stays in the work queue"
	}
	switch name := t.name(p); p.Via {
	case trace.ViaAnonymous:
		a, refusal = t.place(p)
		otherwise = released
	case trace.ViaSender:
		if name, refusal = t.Shared.Preview().Target(p.To); refusal == nil {
			a = t.Shared.Table.Preview(name, true)
		}
		if a != nil && a.Control().Treatment().Release {
			otherwise = released
		}
	default:
		a = t.Shared.Table.Preview(name, true)
		otherwise.Reason = "there is no receiver, so the message stays at the broker"
	}
	if refusal != nil {
		t.refuse(s, p, refusal)
		return
	}
	step := t.addressStep(s, trace.Address, a, p)
	if step.Otherwise == nil {
		otherwise.Reason += t.noReceiverHint(a, p)
		step.Otherwise = &otherwise
	}
	if t.Shared.Table.Changes().Paused(t.name(p).Text) {
		step.Set(trace.Waits, "its settings are being changed")
		step.WaitReasons = append(step.WaitReasons, trace.AttachPaused)
	}
}

// place finds the address that a message names in its to field. If the router has no such address, it returns a stand-in that
// has the settings for that name and is in no table.
func (t *pathFinder) place(p passage) (*forward.Address, *amqp.Error) {
	a, refusal := t.Shared.Preview().Place(p.To, p.Phase)
	return t.orNew(a, p), refusal
}

func (t *pathFinder) orNew(a *forward.Address, p passage) *forward.Address {
	if a == nil || a == t.Shared.Table.Topics.Unlinked() {
		return t.Shared.Table.Preview(t.name(p), true)
	}
	return a
}

// answerLookup answers the query of an edge router with the facts about an address that the edge router would learn if a
// sender attached there.
func (t *pathFinder) answerLookup(s *trace.Step, p passage) {
	side, conn := t.edgeRouter(p.From)
	name := t.name(p)
	up := new(trace.Uplink)
	if p.Then.Via == trace.ViaSender {
		if target, refusal := t.Shared.Preview().Target(p.To); refusal == nil {
			name = target
		} else {
			up.Refusal = trace.Clip(refusal.Description)
		}
	}
	if c := t.connection(conn); c != nil && c.Handler.Authorize(true, p.To) != nil {
		up.Refusal = "the interior router's policy does not allow the edge router to send to the address (targets)"
	}
	up.Routed, _ = t.Shared.Routes.Lookup(p.To, true)
	from, a := links.Provenance{Side: side}, t.Shared.Table.Preview(name, true).Preview()
	up.Subscribed = a.Publishes(side)
	up.Receivers = a.State(from).Reaches || len(a.Subscriptions(side, p.JobsMade)) > 0
	up.Fallback = t.Shared.Table.Preview(name.WithPhase(address.PhaseFallback), true).Preview().State(from).Reaches
	s.Next = p.Then
	s.Next.Uplink = up
}

func (t *pathFinder) fromEdge(s *trace.Step, p passage) {
	side, conn := t.edgeRouter(p.From)
	if c := t.connection(conn); c != nil && c.Handler.Authorize(true, p.To) != nil {
		s.Set(trace.Refused, "the interior router's policy does not allow the edge router to send to the address (targets)")
		return
	}
	p.from.Side = side
	t.lookUp(s, p)
}

func (t *pathFinder) fromInterior(s *trace.Step, p passage) {
	if t.Shared.Identity.Edge {
		p.from.Side = t.Shared.Table.Beyond.Side()
		t.lookUp(s, p)
		return
	}
	p.from.Origin = ^uint32(0)
	if t.route(p.Ingress) != nil {
		p.from.Origin = uint32(t.route(p.Ingress).Number)
	}
	p.from.Here = p.For == t.id()
	if p.For == "" || p.from.Here {
		t.lookUp(s, p)
		return
	}
	s.Otherwise = &trace.Verdict{Status: trace.Released, Reason: "it has no path to router " + trace.Clip(p.For)}
	transit := t.Shared.Table.Preview(address.Address{Class: address.Router, Text: p.For}, true)
	for _, d := range transit.Preview().State(p.from).Destinations {
		d.ByName = true
		t.add(s, t.hopStep(d, transit, p))
	}
}

// lookUp traces a message that another router has forwarded. It normally adds to this router's step directly, because an
// earlier router has already listed a step for the address.
func (t *pathFinder) lookUp(s *trace.Step, p passage) {
	a, refusal := t.Shared.Preview().Lookup(p.To, p.Phase)
	switch a = t.orNew(a, p); {
	case refusal != nil:
		t.refuse(s, p, refusal)
	case p.Via == trace.ViaEdgeRelay:
		t.addressStep(s, trace.Address, a, p)
	default:
		t.address(s, a, p)
	}
}

func (t *pathFinder) addressStep(parent *trace.Step, kind string, a *forward.Address, p passage) *trace.Step {
	s := &trace.Step{Kind: kind, Name: p.To}
	if name, _ := address.ParseKey(a.Key); name.Class == address.Mobile {
		switch s.Detail = a.DistributionName(); {
		case name.Phase == address.PhaseFallback:
			s.Kind = trace.Fallback
		case name.Phase != address.PhaseDefault || a.Egress > 0:
			s.Detail += fmt.Sprintf(", phase %c", name.Phase)
		}
	}
	queue := a.Preview().WorkQueue()
	if queue != nil {
		s.Detail = workQueueDetail(queue, a.Distribution)
	}
	t.address(t.add(parent, s), a, p)
	if queue != nil && queue.DeadLetter != "" {
		t.add(s, &trace.Step{Kind: trace.Address, Name: queue.DeadLetter, Detail: "dead letters"}).Set(trace.Skipped, "only jobs that are given up go here")
	}
	return s
}

// workQueueDetail describes a work queue. It leaves out the settings that have their default, except for the retry period.
func workQueueDetail(w *traffic.WorkQueue, d forward.Distribution) string {
	text := "work queue"
	if d != forward.Balanced {
		text += ", " + d.String()
	}
	if w.SingleActive {
		text += ", single active worker"
	}
	if w.MessageGroups {
		text += ", message groups"
	}
	if w.AcceptQueued {
		text += ", accepted when queued"
	}
	switch {
	case w.Retry > 0:
		text += ", retries for " + w.Retry.String()
	case w.DeadLetter != "":
		text += ", retries for " + rules.DefaultRetry.String()
	default:
		text += ", retries for " + rules.DefaultRetry.String() + " or without a limit if nobody would resend the job"
	}
	if w.UnsettledTimeout > 0 {
		text += ", worker timeout " + w.UnsettledTimeout.String()
	}
	if w.Paused > 0 {
		text += fmt.Sprintf(", %d paused", w.Paused)
	}
	return text
}

// visit records that the message passes a point at this router, such as an address or a link route, and reports whether that
// is the first time. Otherwise it marks s as a loop.
func (t *pathFinder) visit(s *trace.Step, p *passage, place string) bool {
	hash := crc32.ChecksumIEEE([]byte(t.id() + "\x00" + place))
	if slices.Contains(p.Visited, hash) {
		s.Set(trace.Skipped, "loop: the message has been here before")
		return false
	}
	p.Visited = append(slices.Clip(p.Visited), hash)
	return true
}

// address fills in s with the exchange, subscriptions, destinations and fallback to which an address passes the message.
func (t *pathFinder) address(s *trace.Step, a *forward.Address, p passage) {
	if !t.visit(s, &p, a.Key+"\x00"+p.From) {
		return
	}
	if name, _ := address.ParseKey(a.Key); name.Class == address.Mobile {
		p.Phase = name.Phase
	}
	v := a.Preview()
	from := p.from
	if (p.Via == trace.ViaEdge || p.Via == trace.ViaEdgeRelay) && v.Publishes(from.Side) {
		from.Side = nil // the edge router has delegated the choice, so its receivers compete too
	}
	state := v.State(from)
	dests := t.withUplink(state, a, p)
	var subscriptions []preview.Subscription
	if p.Via != trace.ViaInterior {
		subscriptions = v.Subscriptions(p.from.Side, p.JobsMade)
	}
	p.JobsMade = t.makesJobs(subscriptions)
	s.Waiting, s.WaitReasons = state.Waiting, t.waitReasons(a)
	if state.Full {
		s.Set(trace.Waits, "the backlog is at its limit, so senders get no credit")
	}
	if a.Topic {
		s.Otherwise = &trace.Verdict{Status: trace.Discarded, Reason: "no subscription matches" + t.noReceiverHint(a, p)}
	}
	s.Choice = trace.All
	taken := len(dests)+len(subscriptions) > 0
	if a.Spreads() {
		taken = t.exchange(s, a, p, taken)
	}
	t.subscriptions(s, subscriptions, p)
	own := s
	if a.Distribution != forward.Multicast && len(dests) > 0 {
		if len(s.Steps) > 0 {
			own = t.add(s, &trace.Step{Kind: trace.Address, Name: p.To, Detail: "its own receivers"})
		}
		own.Choice = trace.One
	}
	t.destinations(own, dests, a, p)
	if !taken && a.Fallback && p.Phase != address.PhaseFallback && !p.from.Here && p.Via != trace.ViaEdge {
		p.Phase = address.PhaseFallback
		t.addressStep(s, trace.Fallback, t.Shared.Table.Preview(t.name(p), true), p)
	}
}

// maxAskedSenders is the maximum number of an address's incoming links whose wait reason is read.
const maxAskedSenders = 64

// waitReasons returns the distinct reasons for which the clients that send to an address are waiting, sorted.
func (t *pathFinder) waitReasons(a *forward.Address) (reasons []string) {
	senders, _ := a.WaitingLinks()
	senders = slices.DeleteFunc(senders, func(r *links.Receiver) bool { return r.Peer().Router })
	for _, r := range senders[:min(len(senders), maxAskedSenders)] {
		c := t.connection(r.Conn())
		if c == nil {
			continue
		}
		c.Driver.Do(func(*transport.Conn) {
			if !r.Endpoint().Attached() { // a detached link stays at the address while it has pending messages
				return
			}
			if reason := t.SenderReason(c.Driver, r, new(r.Status())); reason != "" {
				reasons = append(reasons, string(reason))
			}
		})
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// reenter returns the message as it enters the mesh again at this router, for another address.
func (p passage) reenter(via trace.Via, to string, phase byte) passage {
	return passage{Arrival: trace.Arrival{Router: p.Router, Edge: p.Edge, Via: via, To: to, Phase: phase, Visited: p.Visited}}
}

// exchange follows the bindings of an exchange. The argument own says that the address also has receivers or subscriptions
// of its own. The result says whether these or the target of a binding take the message.
func (t *pathFinder) exchange(parent *trace.Step, a *forward.Address, p passage, own bool) (taken bool) {
	s := t.add(parent, &trace.Step{Kind: trace.Exchange, Name: p.To, Detail: fmt.Sprintf("subject %q", trace.Clip(t.subject)), Choice: trace.All})
	t.reached[a.Key] = true
	matched, alternate := a.Preview().Bindings(t.subject)
	slices.SortFunc(matched, func(a, b preview.Binding) int { return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.Key, b.Key)) })
	for i, b := range matched {
		if !t.fits(s) {
			t.omit(s, len(matched)-i, "binding")
			return true
		}
		taken = t.bind(t.add(s, &trace.Step{Kind: trace.Binding, Name: b.Key}), b, p) || taken
	}
	if !taken && !own && alternate != nil {
		taken = t.bind(t.add(s, &trace.Step{Kind: trace.Alternate, Name: alternate.To}), *alternate, p)
	}
	if taken {
		s.Otherwise = &trace.Verdict{Status: trace.Discarded, Reason: "no receiver behind its bindings takes the message"}
	} else {
		s.Set(trace.Released, "no binding for the subject leads to a receiver")
		if own {
			s.Status = trace.Skipped
		}
	}
	return taken || own
}

// bind follows one binding, and reports whether its target takes messages.
func (t *pathFinder) bind(s *trace.Step, b preview.Binding, p passage) bool {
	p = p.reenter(trace.ViaAnonymous, b.To, b.Phase)
	a, refusal := t.place(p)
	if refusal != nil || reserved.Name(t.name(p)) {
		s.Set(trace.None, "%s is not available", trace.Clip(b.To))
		return false
	}
	key := t.name(p).Key()
	if taken, again := t.reached[key]; again {
		s.Set(trace.Skipped, "%s gets the message only once", trace.Clip(b.To))
		return taken
	}
	fallback := t.Shared.Table.Preview(t.name(p).WithPhase(address.PhaseFallback), true)
	t.reached[key] = a.Takes() || (a.Fallback && fallback.Takes())
	if step := t.addressStep(s, trace.Address, a, p); step.Otherwise == nil {
		step.Otherwise = &trace.Verdict{Status: trace.None, Reason: "there is no receiver"}
	}
	return t.reached[key]
}

// subscriptions follows the subscriptions whose filters may match the message, and then lists the others as skipped while
// there is room.
func (t *pathFinder) subscriptions(parent *trace.Step, list []preview.Subscription, p passage) {
	slices.SortFunc(list, func(a, b preview.Subscription) int { return cmp.Compare(a.Key, b.Key) })
	var unmatched []preview.Subscription
	omitted := 0
	for _, each := range list {
		switch {
		case each.Filter.Match(&t.message) == filter.NoMatch:
			unmatched = append(unmatched, each)
		case !t.fits(parent):
			omitted++
		default:
			name, _ := address.ParseKey(each.Key)
			next := p.reenter(trace.ViaInterior, name.Known(), name.Phase)
			if each.Spec.Share == "" { // only a shared subscription takes messages back to their edge router
				next.from.Side = p.from.Side
			}
			t.subscription(t.add(parent, subscriptionStep(each)), t.Shared.Table.Preview(name, true), next)
		}
	}
	t.omit(parent, omitted, "subscription")
	for i, each := range unmatched {
		if !t.fits(parent) {
			t.add(parent, &trace.Step{Kind: trace.Omitted, Name: more(len(unmatched)-i, "subscription")}).Set(trace.Skipped, "their selectors do not match")
			break
		}
		t.add(parent, subscriptionStep(each)).Set(trace.Skipped, "the selector does not match")
	}
}

func subscriptionStep(s preview.Subscription) *trace.Step {
	step := &trace.Step{Kind: trace.Subscription, Name: s.Spec.Source(), Selector: s.Filter.String()}
	switch {
	case s.Spec.Share != "":
		step.Detail = "shared as " + trace.Clip(s.Spec.Share)
	case !subscription.IsPattern(s.Spec.Address):
		step.Detail = "JMS topic"
	}
	return step
}

// linkRoute follows the link route for a sender, and reports whether there is one.
func (t *pathFinder) linkRoute(parent *trace.Step, p passage) bool {
	pattern, routes, denied := t.Shared.Routes.Preview(p.To, t.connectionTo(p.From))
	if interior, conn := t.uplink(); len(routes) == 0 && p.Uplink != nil && p.Uplink.Routed && interior != "" {
		pattern = cmp.Or(pattern, p.To)
		routes = []preview.Route{{Conn: conn, Router: true, Address: p.To}}
	}
	if pattern == "" {
		return false
	}
	s := parent
	if p.Via != trace.ViaLinkRoute {
		s = t.add(parent, &trace.Step{Kind: trace.LinkRoute, Name: pattern})
	}
	if !t.visit(s, &p, "link route") {
		return true
	}
	s.Choice = trace.One
	s.Otherwise = &trace.Verdict{Status: trace.Refused, Reason: "no broker is connected for the link route"}
	if denied != nil {
		s.Otherwise.Reason = trace.Clip(denied.Description)
	}
	seen := map[*transport.Conn]bool{}
	for i, r := range routes {
		if !t.fits(s) {
			t.omit(s, len(routes)-i, "route")
			break
		}
		if !seen[r.Conn] {
			seen[r.Conn] = true
			t.add(s, t.routeStep(r, p))
		}
	}
	return true
}

func (t *pathFinder) routeStep(r preview.Route, p passage) *trace.Step {
	if !r.Router {
		s := t.peerStep(trace.Broker, r.Conn)
		s.Status, s.Detail, s.RTT = trace.Delivered, "as "+trace.Clip(r.Address)+"; the broker grants the credit", milliseconds(r.Conn.RTT())
		return s
	}
	id := t.peerStep("", r.Conn).Name
	edge := r.Target == "" && !t.Shared.Identity.Edge
	if route := t.route(r.Target); route != nil {
		id = route.NextHop
	}
	next := p.reenter(trace.ViaLinkRoute, r.Address, p.Phase).Arrival
	return t.routerStep(id, edge, r.Conn.RTT(), next)
}
