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
type guard struct {
	links.Forwarder
	of      *Connection
	manages bool // the address is that of management
}

var _ interface {
	links.GateExplainer
	links.Forker
	links.Poster
} = (*guard)(nil)

// Guard has what the peer sends on an anonymous link pass a guard on its way to f.
func (r *Request) Guard(f links.Forwarder) links.Forwarder { return &guard{f, r.conn, false} }

// Forward implements links.Forwarder.
func (g *guard) Forward(r *links.Receiver, batch []*links.Delivery) {
	rights, named := g.of.Rights, g.NeedsTo()
	restricted := rights != nil || g.of.Tenant != ""
	if named && restricted {
		batch = slices.DeleteFunc(batch, func(d *links.Delivery) bool { return g.astray(r, d) })
	}
	if g.of.checksUserID() {
		if slices.ContainsFunc(batch, g.impersonates) {
			batch = slices.DeleteFunc(links.Singly(batch), func(d *links.Delivery) bool { return g.impersonates(d) && g.unmasks(r, d) })
		}
	}
	watched := restricted || g.of.Local || g.of.OnRequest != nil
	if (g.manages || named) && watched && slices.ContainsFunc(batch, g.requests) {
		batch = slices.DeleteFunc(links.Singly(batch), func(d *links.Delivery) bool {
			return g.requests(d) && (restricted && g.diverts(r, d) || g.denies(r, d))
		})
		if g.of.Local {
			g.reportLocal(r, batch)
		}
	}
	if len(batch) > 0 {
		g.Forwarder.Forward(r, batch)
	}
}

// ExplainGate implements links.GateExplainer.
func (g *guard) ExplainGate(r *links.Receiver) (links.Gate, links.WaitReason) {
	if f, ok := g.Forwarder.(links.GateExplainer); ok {
		return f.ExplainGate(r)
	}
	return g.GateFor(r), ""
}

// Forks passes on the question of a link whether a message may get several destinations.
func (g *guard) Forks(to []byte, phase byte) bool {
	f, ok := g.Forwarder.(links.Forker)
	if ok && g.NeedsTo() && g.of.Tenant != "" {
		long, refusal := g.of.Tenant.long(string(to))
		to, ok = []byte(long), refusal == nil
	}
	return ok && f.Forks(to, phase)
}

// Posting passes on the question of a link whether a message of a transaction is for a broker.
func (g *guard) Posting(state messaging.DeliveryState, to []byte) links.Posting {
	f, ok := g.Forwarder.(links.Poster)
	if ok && g.NeedsTo() && g.of.Tenant != "" {
		long, refusal := g.of.Tenant.long(string(to))
		to, ok = []byte(long), refusal == nil
	}
	if !ok {
		return nil
	}
	return f.Posting(state, to)
}

// astray refuses a message whose target its sender may not use, and gives all others the name that
// their target has for everybody.
func (g *guard) astray(r *links.Receiver, d *links.Delivery) bool {
	refusal := g.of.Rights.Send(d.To())
	if refusal == nil && g.of.peer.Class() == links.Endpoint {
		refusal = g.of.Rights.SendIn(d.Phase())
	}
	if refusal == nil && g.of.Tenant != "" {
		var long string
		if long, refusal = g.of.Tenant.long(string(d.To())); refusal == nil {
			d.Rename(long)
		}
	}
	if refusal != nil {
		g.of.logForbidden(string(d.To()), refusal.Description)
		r.Drop(d, messaging.Rejected(refusal))
	}
	return refusal != nil
}

// impersonates tells whether a message names another user.
func (g *guard) impersonates(d *links.Delivery) bool {
	r := g.of.Rights
	return !d.InNameOf(g.of.User) && (r.Alias == "" || !d.InNameOf(r.Alias))
}

var errProxy = amqp.Errorf(amqp.CondUnauthorizedAccess, "user_id proxy violation")

// unmasks refuses a message that does.
func (g *guard) unmasks(r *links.Receiver, d *links.Delivery) bool {
	g.of.logForbidden(r.Info().Address, "its user-id names another user")
	r.Drop(d, messaging.Rejected(errProxy))
	return true
}

// checksUserID reports whether the peer's messages must not name other users.
func (c *Connection) checksUserID() bool { return c.Rights != nil && !c.Rights.Proxy }

// mayName reports whether the peer may send a message with this user-id.
func (c *Connection) mayName(id []byte) bool {
	if len(id) == 0 || !c.checksUserID() {
		return true
	}
	return string(id) == c.User || string(id) == c.Rights.Alias
}

// A routedGuard is the relay.Guard of a connection.
type routedGuard struct{ of *Connection }

// ChecksUserID leaves the check to an edge router, which alone knows the user of a link that it routes.
func (g routedGuard) ChecksUserID() bool {
	if !g.of.checksUserID() {
		return false
	}
	return g.of.peer.Class() != links.EdgeUplink || !g.of.Rights.EdgeProxy
}

func (g routedGuard) CheckUserID(to string, id []byte, unreadable error) *amqp.Error {
	switch {
	case unreadable != nil:
		g.of.forbade(to, "its user-id cannot be checked: "+amqp.Text(unreadable))
	case !g.of.mayName(id):
		g.of.forbade(to, "its user-id names another user")
	default:
		return nil
	}
	return errProxy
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
	if c.Tenant == "" && (c.Rights == nil || c.Rights.May(true, to)) ||
		c.peer.Class() == links.EdgeUplink && address.IsReply(to) { // of a client of the edge router, which has looked
		return true
	}
	at := address.Parse(to, c.router.Identity)
	conn.Sessions(func(s *transport.Session) {
		s.Links(func(l transport.Link) {
			if out, is := l.(*links.Sender); is {
				from, _ := address.ParseKey(out.Info().Key)
				may = may || from.WithPhase(at.Phase) == at
			}
		})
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
	g.of.forbade(address.Management, why)
	if to := g.of.router.Table.Find(address.Address{Class: address.Local, Text: address.ManagementDenied}); to != nil {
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
	r := g.of.Rights
	if r == nil {
		return ""
	}
	changes, closes, routes := true, true, true // what has not arrived yet could be anything
	if d.Complete() && g.of.router.Request != nil {
		changes, closes, routes = g.of.router.Request(d.Content.Prefix(nil, int(d.Size())))
		if routes && g.of.peer.Class() == links.EdgeUplink {
			changes, closes = false, false // without its link routes, an edge router would not lead to its containers
		}
	}
	switch {
	case changes && r.ReadOnly:
		return "the user may read from management, but not change anything"
	case closes && !r.Close:
		return "the user may not close connections"
	case routes && !r.LinkRoutes:
		return "the user may not make link routes"
	case routes && !g.of.repliesToItself(conn, d):
		return "the reply-to of a request for a link route must be a dynamic address of the same connection"
	}
	return ""
}

// denied counts a link that the peer may not have.
func (c *Connection) denied(peer amqp.Role) {
	if c.OnDenied != nil {
		c.OnDenied(peer)
	}
}

// Review applies new rights to the links that there are: those end that the peer could not attach any
// more. It is called under the lock of the connection.
func (c *Connection) Review(conn *transport.Conn, r *access.Rights) {
	c.SetRights(r)
	if r == nil {
		return
	}
	kept := map[amqp.Role]int{}
	var end []func()
	conn.Sessions(func(s *transport.Session) {
		s.Links(func(l transport.Link) {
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
					if refusal := r.Downlink(a.Source.Address); refusal != nil {
						end = append(end, func() { conn.Close(refusal) })
					}
				}
				return
			}
			refusal := c.reviewSubscription(l, a)
			if refusal == nil {
				refusal = r.Attach(a, func() int { return kept[a.Role] })
			}
			if refusal != nil {
				end = append(end, func() {
					c.denied(a.Role)
					conn.ReportRefusal(transport.Refusal{Err: refusal, Attach: a})
					e.Detach(true, refusal)
				})
			} else {
				kept[a.Role]++
			}
		})
	})
	for _, f := range end {
		f()
	}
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
	case interface {
		Endpoint() *transport.Endpoint
		Wanted() *frames.Attach
	}: // it goes on at another connection
		wanted := *l.Wanted()
		e, a = l.Endpoint(), &wanted
	default:
		return nil, nil
	}
	c.Tenant.answer(a) // with the names that it had
	return e, a
}
