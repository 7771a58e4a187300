package routes

import (
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/broker/relay"
	"sluice/router/broker/tether"
	"sluice/router/broker/transaction"
	"sluice/router/forward/leftover"
	"sluice/router/wire/qd"
)

// CondExpiration refuses a terminus that is to outlive its connection.
const CondExpiration amqp.Condition = "qd:link-expiration"

// coordinator is the address by which links to a transaction coordinator are routed.
const coordinator = "$coordinator"

// A Client is who attaches links on one connection. It is guarded by the lock of that.
type Client struct {
	// Router says that the peer is another router. The names of its links say which client
	// they belong to.
	Router bool
	// Container is the peer's container-id, and User who it has logged in as; empty if it has not.
	Container, User string
	// Tenant is what the peer's addresses begin with; empty if it is in none.
	Tenant string
	// Transactions are those that the client has open; nil if the peer is a router.
	Transactions *transaction.Table

	last    map[string]destination // where the latest link of each client went
	shared  []sharing
	relayed *relay.Transactions // see transactions
	local   *tether.Client      // from the first routed link on, unless the peer is a router
}

// Closed ends the client's dedicated broker connections. It is called when its own has ended.
func (c *Client) Closed() { c.local.Close() }

// origin returns the client connection that a link comes from.
func (c *Client) origin(a Attach) *tether.Client {
	if c.Router {
		return tether.Remote(a.Endpoint.Session(), a.Attach, c.client(a.Name), c.Tenant)
	}
	if c.local == nil || c.local.Closed() && !a.Endpoint.Conn().Opened() { // its last messages may need a new broker connection
		c.local = tether.Local(a.Endpoint.Conn(), c.name(), c.Tenant)
	}
	return c.local
}

// An Attach is a link that a client wants to attach.
type Attach struct {
	*frames.Attach
	Endpoint *transport.Endpoint
	Answer   func(transport.Link, *frames.Attach, *amqp.Error)
	Budgets  links.Budgets
	// Otherwise attaches the link as if there were no routes. It is for links of clients.
	Otherwise func()
	// Open, if not nil, takes the request in place of relay.Begin. The link is then one that the router
	// opens for the messages of an anonymous link, to which Endpoint belongs.
	Open func(relay.Request)
	// Transacted says that such a link is for the messages of the coordinator's transactions. Endpoint is then that of the coordinator.
	Transacted bool
	// LookupOnly says that a link without a source must get no messages, because no address could be authorized.
	LookupOnly bool
	// Guard, if not nil, checks the messages that the client sends.
	Guard relay.Guard
	// Leftovers answers for the messages that outlast the link.
	Leftovers leftover.Account

	retried bool // Answer is that of a retry
	moved   bool // the link has tried to move the coordinator of its session
}

// Attach takes a link on if there is a route for it. It returns false if there is none. On an
// edge router it may take one on, ask the network, and call Otherwise.
func (t *Table) Attach(c *Client, a Attach) bool {
	if a.Target.Coordinator != nil {
		a.Endpoint.Conn().Discarded = c.transactions().Discarded
	}
	if t == nil || !t.any.Load() && (t.Beyond == nil || c.Router) && len(c.shared) == 0 {
		return false
	}
	return t.route(c, a)
}

// route is Attach where routes may apply. It is a function of its own because a escapes to the heap here.
func (t *Table) route(c *Client, a Attach) bool {
	if a = t.withRetry(c, a); resumes(a.Attach) {
		return t.search(c, a)
	}
	d := direction(a.Attach)
	text := addressOf(a.Attach, d)
	name := address.Parse(text, t.Self)
	if text == "" || !reserved.Routable(name) {
		return false
	}
	if c.Router && t.beginWaypoint(c, a, d, text) {
		return true
	}
	to, conn, pattern, found, denied := t.choose(c, a, d, name.Text)
	switch {
	case conn != nil:
		t.begin(c, a, d, to, conn, text, pattern)
	case t.Beyond != nil && !c.Router && t.Beyond.Ask(a.Endpoint.Conn(), text, d == In, func(up *transport.Conn, routed bool) {
		if text == coordinator {
			t.coordinator.beyond.Store(routed)
		}
		switch {
		case up != nil && routed:
			t.begin(c, a, d, destination{conn: up, router: "uplink"}, up, text, pattern)
		case denied != nil:
			a.Answer(nil, nil, denied)
		case routed || found:
			a.Answer(nil, nil, NoRoute(a.Attach))
		case !t.beginWaypoint(c, a, d, text):
			a.Otherwise()
		}
	}):
	case denied != nil:
		a.Answer(nil, nil, denied)
	case found, t.Beyond != nil && t.PresumesRoute(text):
		a.Answer(nil, nil, NoRoute(a.Attach))
	default:
		return t.beginWaypoint(c, a, d, text)
	}
	return true
}

// beginWaypoint takes a link on if it is for a waypoint, in a session with a broker's coordinator.
func (t *Table) beginWaypoint(c *Client, a Attach, d Direction, text string) bool {
	to, ok, refusal := t.waypoint(c, a, d, text)
	if !ok {
		return false
	}
	asked := a
	if !c.Router && !c.transactsOn(a) {
		a.Answer = orAutoLink(a)
	}
	switch {
	case refusal == nil:
		t.begin(c, a, d, to, to.hop(), text, address.Pattern{})
	case to.queue == nil || !t.moveCoordinator(c, asked, t.hasAutoLink(address.Parse(text, t.Self).WithPhase(to.queue.phase), d), func(again Attach) {
		if !t.beginWaypoint(c, again, d, text) { // the coordinator link has ended meanwhile
			a.Answer(nil, nil, refusal)
		}
	}):
		a.Answer(nil, nil, refusal)
	}
	return true
}

// NoRoute refuses a link for which there is a link route that leads to nobody now. Without a broker for transactions, clients
// get the words of Qpid Dispatch alone: its tests compare them.
func NoRoute(a *frames.Attach) *amqp.Error {
	text := addressOf(a, direction(a))
	if text == coordinator {
		return amqp.Errorf(qd.CondNoRoute, "%s", qd.NoRouteText)
	}
	return qd.NoRoute("no broker is connected for the link route to %q", text)
}

// begin has a link go on to a destination.
func (t *Table) begin(c *Client, a Attach, d Direction, to destination, conn *transport.Conn, text string, pattern address.Pattern) {
	if c.Router && strings.Count(a.Name, "~") > mostAliases {
		a.Answer(nil, nil, qd.NoRoute("the link route to %q leads in a circle", text))
		return
	}
	if a.Open == nil && !a.Endpoint.Conn().Opened() { // the client left while an edge router looked up the route
		return
	}
	if refusal := t.otherBroker(c, a, conn); refusal != nil {
		alongside := func(o destination) bool { return o.hop() == conn }
		if t.moveCoordinator(c, a, alongside, func(a Attach) { t.begin(c, a, d, to, conn, text, pattern) }) {
			return
		}
		if c.transactsOn(a) {
			a.Answer(nil, nil, refusal)
			return
		}
	}
	if !t.Resumable && outlives(a.Attach, d) {
		a.Answer(nil, nil, amqp.Errorf(CondExpiration, "Requested link expiration not allowed: the link has a timeout or the expiry-policy \"never\", and would outlive its connection; to allow that, set allowResumableLinkRoute: yes in the router section"))
		return
	}
	q := relay.Request{
		Endpoint: a.Endpoint, Attach: a.Attach, Answer: a.Answer, To: conn, Forward: *a.Attach, Budgets: a.Budgets,
		Shared: c.sharedFor(a, to), Info: relay.Info{Address: text, Route: pattern.String()}, Past: t.Past, Closed: t.Closed, FromRouter: c.Router,
		Client: c.origin(a), Pool: t.Pools.Of(conn), Transactions: c.transactions(),
	}
	q.LookupOnly, q.Guard = a.LookupOnly, a.Guard
	q.Durable = t.Resumable && to.queue == nil && onlyDurable(a.Attach)
	if d == Out && isTopic(a.Attach, d) {
		q.Info.Subscriber = !outlives(a.Attach, d) && !q.Durable && !slices.Contains(a.Attach.Source.Capabilities, "shared")
	}
	q.Leftovers = a.Leftovers
	if changed := to.external(conn, a.Attach, d, text); changed != text {
		readdress(&q.Forward, d, changed)
		q.Reverse = func(answer *frames.Attach) {
			if addressOf(answer, d) == changed {
				readdress(answer, d, text)
			}
		}
	}
	if d == In && q.Pool != nil && q.Pool.RefusesTokens && address.Trim(addressOf(&q.Forward, d)) == address.CBS {
		a.Answer(nil, nil, errSharedTokens)
		return
	}
	if refusal := t.nameLink(&q, c, to); refusal != nil {
		a.Answer(nil, nil, refusal)
		return
	}
	to.queue.adapt(&q, d, text)
	if a.Open != nil {
		a.Open(q)
		return
	}
	r := relay.Begin(q)
	if s := c.session(a.Endpoint.Session()); s != nil && a.Target.Coordinator != nil {
		s.coordinators, s.pool = append(s.coordinators, r), q.Pool
	}
}

// Lookup tells whether there is a route for an address, on links on which the client sends or
// receives, and whether it leads to somebody.
func (t *Table) Lookup(text string, sends bool) (found, leads bool) {
	if t == nil || !t.any.Load() && !t.Coordinated() {
		return false, false
	}
	d := Out
	if sends {
		d = In
	}
	name := address.Parse(text, t.Self)
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.trees[d].Match(name.Text)
	if !ok || !reserved.Routable(name) {
		return sends && text == coordinator && t.Coordinated(), false
	}
	return true, len(p.here) > 0 || slices.ContainsFunc(p.there, func(o destination) bool { return t.way(o, nil) != nil })
}

// direction returns who sends on a link that a client attaches.
func direction(a *frames.Attach) Direction {
	if a.Role == amqp.RoleReceiver {
		return Out
	}
	return In
}

// addressOf returns the address by which a link is routed; empty if it has none.
func addressOf(a *frames.Attach, d Direction) string {
	switch s, t := a.Source, a.Target.Target; {
	case d == In && a.Target.Coordinator != nil:
		return coordinator
	case d == In && t != nil && t.Dynamic:
		return qd.NodeAddress(t.DynamicNodeProperties)
	case d == In && t != nil:
		return t.Address
	case d == Out && s != nil && s.Dynamic:
		return qd.NodeAddress(s.DynamicNodeProperties)
	case d == Out && s != nil:
		return s.Address
	}
	return ""
}

// outlives tells whether the terminus at the container is there for longer than the connection of
// the client.
func outlives(a *frames.Attach, d Direction) bool {
	if d == In {
		return a.Target.Target.Outlives()
	}
	return resumes(a) || a.Source.Outlives()
}

// external returns an address as the container knows it.
func (r *Route) external(text string) string { return r.Add + strings.TrimPrefix(text, r.Delete) }

// readdress gives the terminus at the container another address.
func readdress(a *frames.Attach, d Direction, text string) {
	if d == In && a.Target.Target != nil {
		t := *a.Target.Target
		t.Address = text
		a.Target.Target = &t
	}
	if d == Out && a.Source != nil {
		s := *a.Source
		s.Address = text
		a.Source = &s
	}
}

var errSharedTokens = amqp.Errorf(amqp.CondNotAllowed,
	"clients share the router's connection to the broker, so a token sent to $cbs would give its rights to them all; set connectionPerClient: yes in the connector")
