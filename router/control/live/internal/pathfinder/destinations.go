package pathfinder

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/filter"
	"sluice/router/control/management"
	"sluice/router/control/management/trace"
	"sluice/router/control/mesh"
	"sluice/router/forward"
	"sluice/router/forward/preview"
)

// uplink returns the interior router of an edge router and the connection to it, if there is one.
func (t *pathFinder) uplink() (string, *transport.Conn) {
	if t.Agent == nil {
		return "", nil
	}
	status := t.Agent.Status()
	for _, c := range t.Connections {
		if c.ID == status.Active && status.Usable {
			return status.Interior, c.Driver.Conn()
		}
	}
	return "", nil
}

// edgeRouter returns the Side (the edge connection) and the transport connection of the edge router with this ID. Both are
// nil unless that router is connected to this one.
func (t *pathFinder) edgeRouter(id string) (*links.Side, *transport.Conn) {
	a := t.Shared.Table.Preview(address.Address{Class: address.Edge, Text: id}, true)
	for _, d := range a.Preview().State(links.Provenance{}).Destinations {
		if d.Link != nil {
			return d.Side, d.Link.Conn()
		}
	}
	return nil, nil
}

// route returns the route to another interior router, or nil if there is none.
func (t *pathFinder) route(id string) *mesh.Route {
	if t.Network == nil {
		return nil
	}
	routes := t.Network.Status().Routers
	if i := slices.IndexFunc(routes, func(r mesh.Route) bool { return r.ID == id }); i >= 0 {
		return &routes[i]
	}
	return nil
}

// connectionTo returns the connection to a neighbouring interior or edge router, or nil if there is none.
func (t *pathFinder) connectionTo(id string) *transport.Conn {
	if t.Network != nil {
		for _, n := range t.Network.Status().Neighbors {
			if n.ID == id && len(n.Trunks) > 0 {
				return n.Trunks[0].Conn
			}
		}
	}
	_, conn := t.edgeRouter(id)
	return conn
}

func (t *pathFinder) connection(conn *transport.Conn) *Connection {
	if t.byConn == nil {
		t.byConn = map[*transport.Conn]*Connection{}
		for i, c := range t.Connections {
			t.byConn[c.Driver.Conn()] = &t.Connections[i]
		}
	}
	return t.byConn[conn]
}

// peerStep returns a step that is named after the container ID of a connection's peer.
func (t *pathFinder) peerStep(kind string, conn *transport.Conn) *trace.Step {
	s := &trace.Step{Kind: kind, Name: "inside the router"}
	if c := t.connection(conn); c != nil {
		s.Connection = c.ID
		c.Driver.Do(func(tc *transport.Conn) { s.Name, s.User = tc.Remote().ContainerID, trace.Clip(c.Handler.User) })
	}
	if s.User == access.Anonymous {
		s.User = ""
	}
	return s
}

func milliseconds(ns int64) float64 {
	const resolution = 10 * time.Microsecond
	return float64((time.Duration(ns)+resolution-1)/resolution) / float64(time.Millisecond/resolution)
}

func (t *pathFinder) routerStep(id string, edge bool, rtt int64, next trace.Arrival) *trace.Step {
	next.Router, next.Edge, next.From = id, edge, t.id()
	s := &trace.Step{Kind: trace.Router, Name: id, RTT: milliseconds(rtt), Next: &next}
	if edge {
		s.Kind = trace.EdgeRouter
	}
	return s
}

// withUplink returns the destinations of an address, with the uplink only if the message is sent over it. An edge router
// has a link to its interior router only while the address has a sender, so withUplink adds the destination that such a link
// would create. That destination has a Hop if the message would use the anonymous link.
func (t *pathFinder) withUplink(state preview.Address, a *forward.Address, p passage) (dests []preview.Destination) {
	dests = state.Destinations
	interior, _ := t.uplink()
	if interior == "" || p.Via == trace.ViaInterior {
		return dests
	}
	beyond := t.Shared.Table.Beyond
	isUp := func(d preview.Destination) bool { return d.Side == beyond.Side() }
	up, linked := preview.Destination{Side: beyond.Side()}, slices.IndexFunc(dests, isUp)
	switch {
	case linked >= 0:
		up = dests[linked]
	case p.Via == trace.ViaAnonymous:
		up.Hop = beyond
	}
	dests = slices.DeleteFunc(dests, isUp)
	var told trace.Uplink
	if p.Uplink != nil && p.Uplink.Refusal == "" {
		told = *p.Uplink
	}
	var goesUp bool
	switch {
	case linked >= 0:
		goesUp = true
	case p.Via == trace.ViaAnonymous:
		goesUp = a.Distribution == forward.Multicast || state.Delegates || (len(dests) == 0 && a.Publishes())
	case p.Phase == address.PhaseFallback:
		goesUp = told.Fallback
	default:
		goesUp = told.Receivers
	}
	if !goesUp {
		return dests
	}
	if (told.Subscribed || state.Delegates) && a.Distribution != forward.Multicast { // the interior router chooses among all receivers
		dests = nil
	}
	up.Farther = a.Distribution == forward.Closest && len(dests) > 0
	return append(dests, up)
}

// noReceiverHint returns a clause that explains why an address has no receiver, or "" if this router knows no reason.
func (t *pathFinder) noReceiverHint(a *forward.Address, p passage) string {
	for _, l := range t.AutoLinkList() {
		if l.Oper != "active" && l.TakesFrom(a.Key, t.Shared.Identity) {
			return fmt.Sprintf("; the auto-link to %s is %s", cmp.Or(l.ContainerID, l.Connection), l.Oper)
		}
	}
	switch interior, _ := t.uplink(); {
	case t.Shared.Identity.Edge && interior == "":
		return "; the edge router has no uplink"
	case p.Uplink != nil && p.Uplink.Refusal != "":
		return fmt.Sprintf("; router %s refuses the address: %s", interior, p.Uplink.Refusal)
	}
	return ""
}

// destinations adds a step for each destination to parent. Routers come first. Receivers follow, ordered by status, so that
// the receivers that decide the result are listed before the limit on steps is reached.
func (t *pathFinder) destinations(parent *trace.Step, dests []preview.Destination, a *forward.Address, p passage) {
	type receiver struct {
		preview.Destination
		trace.Verdict
	}
	var receivers []receiver
	omitted := 0
	for _, d := range dests {
		switch {
		case !t.isRouter(d):
			receivers = append(receivers, receiver{d, t.verdict(d)})
		case t.fits(parent):
			t.add(parent, t.hopStep(d, a, p))
		case !d.Farther:
			omitted++
		}
	}
	t.omit(parent, omitted, "router")
	order := []trace.Status{trace.Waits, trace.Delivered, trace.Unknown, trace.Skipped}
	for _, status := range order {
		var rest *trace.Step
		n := 0
		for _, r := range receivers {
			switch {
			case r.Status != status:
			case t.fits(parent):
				t.receiverStep(parent, r.Destination, r.Verdict, a, p)
			case rest == nil:
				rest = t.add(parent, &trace.Step{Kind: trace.Omitted, Status: status, Reason: r.Reason, Selector: r.Filter.String()})
				fallthrough
			default:
				n++
			}
		}
		if rest == nil {
			continue
		}
		rest.Name = more(n, "receiver")
		if status == trace.Waits || status == trace.Delivered {
			rest.Count = n
			rest.Selector = ""
		} else if rest.Selector != "" {
			rest.Selector = "of any kind"
		}
	}
}

func (t *pathFinder) isRouter(d preview.Destination) bool {
	return d.Link == nil || (d.Link.Info().Class != links.Endpoint && d.Side != nil)
}

// verdict predicts the result of the message at a receiver of this router.
func (t *pathFinder) verdict(d preview.Destination) trace.Verdict {
	v := func(status trace.Status, reason string) trace.Verdict {
		return trace.Verdict{Status: status, Reason: reason}
	}
	switch match := d.Filter.Match(&t.message); {
	case match == filter.NoMatch:
		return v(trace.Skipped, "the selector does not match")
	case match != filter.Matched:
		return v(trace.Unknown, "the selector is too costly to evaluate")
	case d.Skipped:
		return v(trace.Skipped, trace.TooSlow)
	case d.Credit == 0:
		return v(trace.Waits, "it has no credit")
	case d.AtQuota:
		return v(trace.Waits, "its unsettled messages have reached the redelivery quota")
	case d.Occupied:
		return v(trace.Waits, "it is receiving a large message")
	case d.Full || d.Waiting > 0:
		return v(trace.Waits, "it does not read fast enough")
	}
	return v(trace.Delivered, "")
}

func (t *pathFinder) receiverStep(parent *trace.Step, d preview.Destination, v trace.Verdict, a *forward.Address, p passage) {
	s := t.peerStep(trace.Receiver, d.Link.Conn())
	s.Status, s.Reason, s.Selector = v.Status, v.Reason, d.Filter.String()
	s.Credit = &d.Credit
	s.Unsettled = d.Unsettled
	s.Waiting = d.Waiting
	t.add(parent, s)
	asked := true
	if c := t.connection(d.Link.Conn()); c != nil {
		c.Driver.Do(func(*transport.Conn) { asked = d.Link.Endpoint().Asked() })
	}
	switch {
	case !asked:
		t.waypoint(s, a, p)
	case d.Link.Info().Waypoint && p.Phase < '9':
		s.Kind = trace.Broker
		s.Detail = "waypoint"
		t.afterBroker(s, p.reenter(trace.ViaBroker, p.To, p.Phase+1))
	}
}

// waypoint completes the step of an auto-link to a broker. If this router also has an active auto-link from the same queue,
// it follows the message back into the mesh.
func (t *pathFinder) waypoint(s *trace.Step, a *forward.Address, p passage) {
	s.Kind = trace.Broker
	s.Detail = "auto-link"
	queue := func(l management.AutoLink) [3]string {
		return [...]string{l.ContainerID, l.Connection, cmp.Or(l.ExternalAddress, l.Address)}
	}
	all := t.AutoLinkList()
	i := slices.IndexFunc(all, func(l management.AutoLink) bool {
		return l.TakesFrom(a.Key, t.Shared.Identity) && cmp.Or(l.ContainerID, s.Name) == s.Name
	})
	if i < 0 {
		return
	}
	s.Detail = "auto-link to " + trace.Clip(queue(all[i])[2])
	for _, l := range all {
		switch {
		case !l.In || queue(l) != queue(all[i]):
		case l.Oper != "active":
			s.Detail += ", the auto-link from there is " + l.Oper
		case t.fits(s):
			t.afterBroker(s, p.reenter(trace.ViaBroker, l.Address, l.Serves(t.Shared.Identity).Phase))
			return
		}
	}
}

func (t *pathFinder) afterBroker(s *trace.Step, p passage) {
	if t.visit(s, &p, "broker\x00"+t.name(p).Key()) {
		t.enter(s, p)
	} else {
		s.Set(trace.Delivered, "loop: the broker gets the message again")
	}
}

// hopStep returns the step that leads to the next router.
func (t *pathFinder) hopStep(d preview.Destination, a *forward.Address, p passage) *trace.Step {
	next := p.reenter(trace.ViaInterior, p.To, p.Phase).Arrival
	var s *trace.Step
	switch interior, conn := t.uplink(); {
	case t.Shared.Identity.Edge && conn == nil:
		return &trace.Step{Kind: trace.Router, Name: "of the next uplink", Status: trace.Waits, Reason: "the edge router is changing its uplink"}
	case t.Shared.Identity.Edge:
		next.Via = trace.ViaEdge
		next.JobsMade = p.JobsMade
		if a.Lasting().Exists {
			next.Via = trace.ViaJob
		} else if d.Hop != nil {
			next.Via = trace.ViaEdgeRelay
		}
		s = t.routerStep(interior, false, conn.RTT(), next)
	case d.Link != nil:
		s = t.routerStep(t.peerStep("", d.Link.Conn()).Name, true, d.Link.Conn().RTT(), next)
	default:
		s = t.meshStep(d, a, p, next)
	}
	s.Waiting = d.Waiting
	switch {
	case d.Farther:
		s.Next = nil
		s.Set(trace.Skipped, "a nearer receiver gets the message")
	case d.Skipped:
		s.Next = nil
		s.Set(trace.Skipped, "%s", trace.TooSlow)
	case d.Waiting > 0 || (d.Full && d.Hop != nil):
		s.Set(trace.Waits, "earlier messages to it have no outcome yet")
	}
	return s
}

func (t *pathFinder) meshStep(d preview.Destination, a *forward.Address, p passage, next trace.Arrival) *trace.Step {
	id := d.Hop.ID
	next.Ingress = cmp.Or(p.Ingress, t.id())
	if d.ByName && len(d.Routers) > 0 {
		next.For = d.Routers[0]
		if route := t.route(next.For); route != nil {
			id = route.NextHop
		}
	}
	if len(d.Routers) == 1 || a.Distribution != forward.Closest {
		next.Behind = d.Routers[:min(len(d.Routers), t.limit)]
	}
	s := t.routerStep(id, false, d.Hop.RTT(), next)
	if d.ByName && next.For != id {
		s.Detail = "on the way to " + next.For
	}
	return s
}
