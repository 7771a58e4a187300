package admission

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/broker/ondemand"
	"sluice/router/forward/leftover"
)

// managed tells whether an address leads to management: to that of any router.
func managed(text string) bool {
	text = address.Trim(text)
	inside := strings.HasSuffix(text, "/"+address.Management) || strings.HasSuffix(text, "/"+address.ManagementDenied)
	return text == address.Management || strings.HasPrefix(text, "_") && inside
}

// A guard looks at what a client sends, on its way to an address, as far as the rights of the client
// demand it: at the target and the user that messages name, and at requests to management. The
// router that a client is connected to decides about those, since others do not know who has sent
// them. Most clients may do everything, and their messages pass without a look.
//
// It embeds neither the next Forwarder nor any defaults, so a method that is added to links.Forwarder cannot get past it unseen.
type guard struct {
	next    links.Forwarder
	of      *Connection
	manages bool       // the address is that of management
	jobs    *jobSender // may be nil
}

// Guard has what the peer sends on an anonymous link pass a guard on its way to f.
func (r *Request) Guard(f links.Forwarder) links.Forwarder { return &guard{f, r.conn, false, nil} }

// Forward implements links.Forwarder.
func (g *guard) Forward(r *links.Receiver, batch []*links.Delivery) {
	restricted, named := g.of.Principal().Restricted(), g.NeedsTo()
	if named && restricted {
		if slices.ContainsFunc(batch, isJobsOfSeveralTopics) {
			batch = links.SplitRuns(batch)
		}
		batch = slices.DeleteFunc(batch, func(d *links.Delivery) bool { return g.astray(r, d) })
	}
	if g.of.Rights != nil && g.of.checksUserID(false) {
		batch = g.withValidUserIDs(r, batch)
	}
	watched := restricted || g.of.Rights != nil || g.of.Local || g.of.OnRequest != nil
	if (g.manages || named) && watched && slices.ContainsFunc(batch, g.requests) {
		batch = slices.DeleteFunc(links.SplitRuns(batch), func(d *links.Delivery) bool {
			return g.requests(d) && (restricted && g.diverts(r, d) || g.denies(r, d))
		})
		if g.of.Local {
			g.reportLocal(r, batch)
		}
	}
	if !ondemand.ChecksDelays(g.next) {
		batch = ondemand.RejectEarly(g.of.router.Routes, g.of.router.Table, r, batch)
	}
	if len(batch) > 0 {
		g.next.Forward(r, batch)
	}
}

// Join implements links.Forwarder.
func (g *guard) Join(r *links.Receiver) { g.next.Join(r) }

// NeedsTo implements links.Forwarder.
func (g *guard) NeedsTo() bool { return g.next.NeedsTo() }

// HoldsMessages implements links.Forwarder.
func (g *guard) HoldsMessages() bool { return g.next.HoldsMessages() }

// Gathers implements links.Forwarder.
func (g *guard) Gathers() bool { return g.next.Gathers() }

// SummaryFeed implements links.Forwarder. The peer's right to the link's address was checked when the link attached.
func (g *guard) SummaryFeed(r *links.Receiver) links.SummaryFeed { return g.next.SummaryFeed(r) }

// GateFor implements links.Forwarder.
func (g *guard) GateFor(r *links.Receiver) links.Gate { return g.next.GateFor(r) }

// ExplainGate implements links.Forwarder. It withholds the first credit for jobs while the user's earlier links have left
// too many behind.
func (g *guard) ExplainGate(r *links.Receiver) (links.Gate, links.WaitReason) {
	gate, reason := g.next.ExplainGate(r)
	if s := g.jobs; s != nil && !s.Admitted() && (gate == links.GateOpen || gate == links.GateLimited) {
		forJobs := s.Gate(r, g.of.leftovers(), links.GateOpen, s.to.Measure().Waiting > 0)
		if forJobs != links.GateOpen {
			return forJobs, "departed-senders"
		}
	}
	return gate, reason
}

// Leave implements links.Forwarder.
func (g *guard) Leave(r *links.Receiver) {
	g.next.Leave(r)
	if g.jobs != nil {
		g.jobs.Leave(r, g.of.leftovers(), leftover.Queue{Key: g.jobs.to.Key, Gate: g.jobs.to.Gate})
	} else if !r.Anonymous() && r.Jobs() > 0 { // its target has become a work queue
		new(leftover.Sender).Leave(r, g.of.leftovers(), leftover.Queue{})
	}
}

// Forks passes on the question of a link whether a message may get several destinations.
func (g *guard) Forks(to []byte, phase byte) bool {
	to, valid := g.withTenant(to)
	return valid && g.next.Forks(to, phase)
}

// GatherRule implements links.Forwarder.
func (g *guard) GatherRule(to []byte, phase byte) links.GatherRule {
	to, valid := g.withTenant(to)
	if !valid {
		return links.GatherRule{}
	}
	return g.next.GatherRule(to, phase)
}

// withTenant returns the address that a message names, as the router knows it. It returns false if the tenant may not use it.
func (g *guard) withTenant(to []byte) ([]byte, bool) {
	if !g.NeedsTo() || g.of.Tenant == "" {
		return to, true
	}
	long, refusal := g.of.Tenant.long(string(to))
	return []byte(long), refusal == nil
}

// Posting passes on the question of a link whether a message of a transaction is for a broker.
func (g *guard) Posting(state messaging.DeliveryState, to []byte) links.Posting {
	to, valid := g.withTenant(to)
	if !valid {
		return nil
	}
	return g.next.Posting(state, to)
}

// astray refuses a message whose target its sender may not use, and gives all others the name that
// their target has for everybody.
func (g *guard) astray(r *links.Receiver, d *links.Delivery) bool {
	if spec, is := g.of.jobTarget(d); is {
		d.Rename(spec.Name())
		return g.of.refusesJob(r, d, &spec)
	}
	renamed, refusal := g.of.decideTo(d.To())
	if renamed != "" {
		d.Rename(renamed) // first, because it gives effect to a phase annotation
	}
	if refusal == nil && d.Phase() != address.PhaseDefault && g.of.peer.Class() == links.Endpoint {
		refusal = g.of.Principal().Decide(access.SetPhase, string(d.Phase())).Err
	}
	if refusal != nil {
		g.of.logForbidden(string(d.To()), refusal.Description)
		r.Drop(d, messaging.Rejected(refusal))
	}
	return refusal != nil
}

// requests tells whether a message is for management.
func (g *guard) requests(d *links.Delivery) bool {
	return g.manages || bytes.Contains(d.To(), []byte(address.Management)) && managed(string(d.To()))
}

// diverts refuses a request whose answer would go to where its sender neither receives nor may send: management would send
// there for him.
func (g *guard) diverts(r *links.Receiver, d *links.Delivery) bool {
	to, err := d.ReplyTo()
	if err == nil && (to == "" || g.of.answerable(r.Conn(), to)) {
		return false
	}
	why := fmt.Sprintf("the client may not use the reply-to %q; it must receive from this address, or have the right to send to it", to)
	if err != nil {
		why = "the properties of the request are malformed, so the router cannot check the reply-to"
	}
	g.of.logForbidden(to, why)
	r.Drop(d, messaging.Rejected(amqp.Errorf(amqp.CondUnauthorizedAccess, "%s", why)))
	return true
}

// answerable tells whether management may answer the peer at an address.
func (c *Connection) answerable(conn *transport.Conn, to string) (may bool) {
	if v := c.Principal().Decide(access.Send, to); v.Err == nil && v.Address == to || // management does not rename it
		c.peer.Class() == links.EdgeUplink && address.IsReply(to) { // of a client of the edge router, which has looked
		return true
	}
	at := address.Parse(to, c.router.Identity)
	eachLink(conn, func(l transport.Link) {
		if out, is := l.(*links.Sender); is {
			from, _ := address.ParseKey(out.Info().Key)
			may = may || from.WithPhase(at.Phase) == at
		}
	})
	return may
}

// denies has management refuse a request that the peer may not make.
func (g *guard) denies(r *links.Receiver, d *links.Delivery) bool {
	why := g.forbids(r.Conn(), d)
	if why == "" && g.of.OnRequest != nil {
		why = g.of.OnRequest(d.Content.Prefix(nil, int(d.Size())), d.Complete(), g.staysHere(r, d))
	}
	if why == "" {
		return false
	}
	g.of.forbade(address.Management, amqp.Errorf(amqp.CondUnauthorizedAccess, "%s", why), why)
	if to := g.of.router.Table.Find(address.Address{Class: address.Local, Text: address.ManagementDenied}); to != nil {
		if d.Complete() && g.of.router.DeniedRequest != nil {
			g.of.router.DeniedRequest(d.Content.Prefix(nil, int(d.Size())), why)
		}
		to.Forward(r, []*links.Delivery{d})
	} else { // management begins or ends
		r.Drop(d, messaging.Released)
	}
	return true
}

// staysHere reports whether a request is for this router's management.
func (g *guard) staysHere(r *links.Receiver, d *links.Delivery) bool {
	to := r.Info().Address
	if !g.manages {
		to = string(d.To())
	}
	return address.Parse(to, g.of.router.Identity).Text == address.Management
}

// forbids tells why the peer may not make a request to management; nothing if it may.
func (g *guard) forbids(conn *transport.Conn, d *links.Delivery) string {
	p := g.of.Principal()
	if p.Rights == nil && p.Tenant == "" {
		return ""
	}
	changes, closes, routes := true, true, true // what has not arrived yet could be anything
	if d.Complete() && g.of.router.Request != nil {
		changes, closes, routes = g.of.router.Request(d.Content.Prefix(nil, int(d.Size())))
		if routes && g.of.peer.Class() == links.EdgeUplink {
			changes, closes = false, false // without its link routes, an edge router would not lead to its containers
		}
	}
	for _, need := range []struct {
		asked  bool
		action access.Action
	}{{changes, access.ChangeRouter}, {closes, access.CloseConnection}, {routes, access.CreateLinkRoute}} {
		if v := p.Decide(need.action, ""); need.asked && v.Err != nil {
			return g.of.explainDenial(v.Err)
		}
	}
	if routes && !g.of.repliesToItself(conn, d) {
		return "the reply-to of a request for a link route must be a dynamic address of the same connection"
	}
	return ""
}

// explainDenial returns the text of a refused management request. The client of an edge router would take it to be about its
// own login.
func (c *Connection) explainDenial(refusal *amqp.Error) string {
	if c.peer.Class() != links.EdgeUplink {
		return refusal.Description
	}
	return fmt.Sprintf("router %s applies the rights of the edge router's own login, %.128q: %s", c.router.Identity.ID, c.User, refusal.Description)
}

// Review applies new rights to the links that there are: those end that the peer could not attach any
// more. It is called under the lock of the connection.
func (c *Connection) Review(conn *transport.Conn, r *access.Rights) {
	before := c.Principal()
	c.SetRights(r)
	if c.onRights != nil {
		c.onRights(before)
	}
	if r == nil {
		return
	}
	kept := map[amqp.Role]int{}
	var end []func()
	eachLink(conn, func(l transport.Link) {
		e, a := c.asked(l)
		switch {
		case a == nil:
			return
		case !e.Asked():
			if refusal := c.reauthorize(l); refusal != nil {
				end = append(end, func() { e.Detach(false, refusal) }) // closing would delete a durable subscription
			}
			return
		case c.essential(l):
			if a.Role == amqp.RoleReceiver {
				if refusal := c.decideEdgeID(a.Source.Address).Err; refusal != nil {
					end = append(end, func() { conn.Close(refusal) })
				}
			}
			return
		}
		if v := c.reviewLink(l, a, kept[a.Role]); v.Err != nil {
			end = append(end, func() {
				refusal := c.denyLink(a.Role, v)
				conn.ReportRefusal(transport.Refusal{Err: refusal, Attach: a})
				e.Detach(true, refusal)
			})
		} else {
			kept[a.Role]++
		}
	})
	for _, f := range end {
		f()
	}
}

// reviewLink decides again about a link that the peer has asked for, beside a number of others in its direction.
func (c *Connection) reviewLink(l transport.Link, a *frames.Attach, others int) access.Verdict {
	p := c.Principal()
	if out, ok := l.(*links.Sender); ok {
		if s, ok := subscription.ParseKey(out.Info().Key); ok {
			a.Source.Address = c.Tenant.visible(&s)
			if v := decideSubscription(p, &s); v.Err != nil {
				return v
			}
		}
	}
	if in, ok := l.(*links.Receiver); ok {
		if s, ok := subscription.ParseKey(in.Info().Key); ok {
			return access.Verdict{Err: c.refusesFeed(&s)}
		}
	}
	return decideLink(p, a, nil, func() int { return others })
}

// essential tells whether a link is one that an edge router cannot do without: that for all that it sends, whose
// messages pass a guard, and that for all that is inside it.
func (c *Connection) essential(l transport.Link) bool {
	if c.peer.Class() != links.EdgeUplink {
		return false
	}
	switch l := l.(type) {
	case *links.Receiver:
		return l.Info().Address == ""
	case *links.Sender:
		name, _ := address.ParseKey(l.Info().Key)
		return name.Class == address.Edge
	}
	return false
}

// asked returns the end of a link, and the attach that has asked for it, as far as rights are about that; nil for
// a link that needs none.
func (c *Connection) asked(l transport.Link) (e *transport.Endpoint, a *frames.Attach) {
	switch l := l.(type) {
	case *links.Receiver:
		i := l.Info()
		to := &messaging.Target{Address: i.Address, Dynamic: i.Dynamic, Capabilities: i.Capabilities}
		e, a = l.Endpoint(), &frames.Attach{Role: amqp.RoleSender, Target: messaging.TargetField{Target: to}}
	case *links.Sender:
		i := l.Info()
		from := &messaging.Source{Address: i.Address, Dynamic: i.Dynamic, Capabilities: i.Capabilities}
		e, a = l.Endpoint(), &frames.Attach{Role: amqp.RoleReceiver, Source: from}
	case links.RequestedLink: // it goes on at another connection
		wanted := *l.Wanted()
		e, a = l.Endpoint(), &wanted
	default:
		return nil, nil
	}
	c.Tenant.answer(a) // with the names that it had
	return e, a
}
