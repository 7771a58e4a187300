package admission

import (
	"cmp"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/broker/routes"
	"sluice/router/broker/transaction"
	"sluice/router/forward"
	"sluice/router/forward/leftover"
)

// transactions holds a Client's state for transactions on its plain (not link-routed) links. It implements
// transaction.Addresses.
type transactions struct {
	client *Client
	of     *Connection // set by the first attach
	plain  *transaction.Plain
	local  bool // the router may coordinate
	used   bool // the client has attached a coordinator link
}

// AllowTransactions lets the client use plain links in transactions. With local, the router coordinates them if no broker does.
func (c *Client) AllowTransactions(local bool, limits transaction.Limits) {
	t := &transactions{client: c, local: local}
	t.plain = transaction.NewPlain(c.routed.Transactions, t, limits)
	c.transactions = t
	c.peer.Transactions = t.plain
}

// Transactions returns the number of the client's open transactions, and the bytes that the router holds for them.
func (c *Client) Transactions() (open int, bytes int64) {
	if c.transactions == nil {
		return 0, 0
	}
	return c.transactions.plain.Usage()
}

// Uncommitted is transaction.Plain.Uncommitted for the client's transactions.
func (c *Client) Uncommitted(visit func(held links.HeldCopy, idleSince int64)) {
	if c.transactions != nil {
		c.transactions.plain.Uncommitted(visit)
	}
}

// attachCoordinator answers an attach to a transaction coordinator that no link route has taken.
func (c *Client) attachCoordinator(a *frames.Attach) (transport.Link, *frames.Attach, *amqp.Error) {
	refusal := func() *amqp.Error {
		if c.router.Routes.Coordinated() {
			return routes.NoRoute(a)
		}
		return nil
	}
	if err := refusal(); err != nil {
		return nil, nil, err
	}
	if c.transactions == nil || !c.transactions.local {
		return nil, nil, amqp.Errorf(amqp.CondNotImplemented, "the router's own transactions are turned off for this connection; "+
			"set localTransactions: yes on the listener, or use those of a broker with a linkRoute with prefix: $coordinator")
	}
	l, reply := transaction.NewCoordinator(c.routed.Transactions, a, refusal)
	return l, reply, nil
}

// attached is called for each new link. It marks the plain outgoing links of a session that has a coordinator link as
// transacted. t may be nil.
func (t *transactions) attached(l transport.Link) {
	if t == nil {
		return
	}
	switch l := l.(type) {
	case *links.Sender:
		if !t.used {
			return
		}
		if transacted, _ := transaction.CoordinatorIn(l.Session()); transacted {
			l.MarkTransacted()
		}
	case links.RequestedLink:
		if l.Wanted().Target.Coordinator == nil {
			return
		}
		t.used = true
		l.Endpoint().Session().Links(func(l transport.Link) {
			if s, ok := l.(*links.Sender); ok {
				s.MarkTransacted()
			}
		})
	}
}

// checkSource refuses a receiver whose commits would all fail, because its source is at a broker while its transactions are
// local. t may be nil.
func (t *transactions) checkSource(r *Request) *amqp.Error {
	if t == nil || !t.used || r.Role != amqp.RoleReceiver || r.Source == nil {
		return nil
	}
	routed, _ := t.client.router.Routes.Lookup(r.Source.Address, false)
	atBroker := routed || t.client.router.Routes.IsWaypoint(r.Source.Address, r.Source.Capabilities)
	if atBroker && transaction.ConsumesLocally(r.Endpoint.Session(), r.Source) {
		return t.errAtBroker(r.Source.Address, true)
	}
	return nil
}

func (t *transactions) errAtBroker(text string, local bool) *amqp.Error {
	rt := t.client.router
	if rt.Routes.IsWaypoint(text, nil) && rt.Treatment(address.Parse(text, rt.Identity)).Distribution == forward.Multicast {
		return amqp.Errorf(amqp.CondNotAllowed, "%.256q is a multicast waypoint, which a transaction cannot use; use a session without transactions", text)
	}
	if local {
		return transaction.ErrAtBroker(text)
	}
	return amqp.Errorf(amqp.CondNotAllowed, "%.256q is at a broker, but this link does not lead to the broker connection of the transaction; "+
		"attach it after the coordinator link, in the same session", text)
}

// CheckSize implements transaction.Addresses.
func (t *transactions) CheckSize(bytes int64) error { return t.client.budgets.Oversize(bytes) }

// CheckReceive implements transaction.Addresses.
func (t *transactions) CheckReceive(link links.Info, local bool) *amqp.Error {
	if t.client.router.Routes.IsWaypoint(link.Address, link.Capabilities) {
		return t.errAtBroker(link.Address, local)
	}
	return nil
}

// CheckSend implements transaction.Addresses. The guard applies the same rights when the message is forwarded.
func (t *transactions) CheckSend(link links.Info, m transaction.Envelope, local bool) (reply bool, refusal *amqp.Error) {
	target := cmp.Or(link.Address, string(m.To))
	if refusal, why := t.of.judgeUserID(target, m.UserID, nil, false); refusal != nil {
		t.of.forbade(target, refusal, why)
		return false, refusal
	}
	to := link.Address
	if to == "" {
		if to, refusal = t.checkTo(m, local); refusal != nil {
			return false, refusal
		}
	}
	if t.client.router.Routes.IsWaypoint(to, link.Capabilities) {
		return false, t.errAtBroker(to, local)
	}
	if !t.client.peer.Broker {
		refusal = t.client.onDemand.CheckDelay(t.client.router.Routes, t.client.router.Table, link, to, m.Annotations)
	}
	return address.IsReply(to), refusal
}

// checkTo checks the to address of an anonymous message, and returns its full name, which includes the tenant's prefix.
func (t *transactions) checkTo(m transaction.Envelope, local bool) (to string, refusal *amqp.Error) {
	if len(m.To) == 0 {
		return "", amqp.Errorf(amqp.CondInvalidField, "a message on an anonymous link must have an address in its to property")
	}
	if to, refusal = t.of.decideTo(m.To); refusal != nil {
		t.of.forbade(string(m.To), refusal, refusal.Description)
		return "", refusal
	}
	if to == "" {
		to = string(m.To)
	}
	if routed, _ := t.client.router.Routes.Lookup(to, true); routed || t.client.router.Routes.IsWaypoint(to, nil) {
		return "", t.errAtBroker(to, local)
	}
	a, refusal := t.of.lookup()([]byte(to), address.PhaseDefault)
	if refusal == nil && !mayReceive(a) && !address.IsReply(to) && !t.publishes(m, to) {
		refusal = amqp.Errorf(amqp.CondNotFound, "%.256q has no receiver", m.To)
	}
	return to, refusal
}

// mayReceive reports whether a, which may be nil, has a receiver or expects one.
func mayReceive(a *forward.Address) bool {
	if a == nil {
		return false
	}
	has, provisional := a.HasReceiver()
	return has || provisional || a.Control().Treatment().WorkQueue // Follow decides about a work queue
}

// Follow implements transaction.Addresses.
func (t *transactions) Follow(link links.Info, m transaction.Envelope, local bool, changed func()) transaction.Receivers {
	rt := t.client.router
	to := link.Address
	if to == "" {
		to, _ = t.of.Tenant.long(string(m.To)) // CheckSend has accepted it
		if t.publishes(m, to) {
			return nil
		}
	}
	if rule := rt.Treatment(address.Parse(to, rt.Identity)); rule.Topic || (local && !rule.Release && !rule.WorkQueue) {
		return nil
	}
	a, refusal := t.client.resolve(to, true, link.Capabilities...)
	if refusal != nil { // the commit will get the same refusal
		return nil
	}
	if a.Welcomes(link) {
		a.Forsake()
		return nil
	}
	interest := forward.NewInterest(a, changed)
	interest.Discover()
	return followedReceivers{interest}
}

// followedReceivers implements transaction.Receivers.
type followedReceivers struct{ *forward.Interest }

func (f followedReceivers) Present() (has, provisional bool) {
	has, provisional = f.Address.HasReceiver()
	if provisional {
		f.Await()
		return f.Address.HasReceiver() // it may have changed just before Await
	}
	return has, false
}

// publishes reports whether an anonymous message is for a JMS topic, which needs no receiver.
func (t *transactions) publishes(m transaction.Envelope, to string) bool {
	return links.JMSDestinationIn(m.Annotations) == string(capTopic) && t.client.router.treatmentOf(to).Default
}

// timeout returns the timeout of the client's transactions, or 0 if t is nil.
func (t *transactions) timeout() time.Duration {
	if t == nil {
		return 0
	}
	return t.plain.Timeout()
}

// Lost implements transaction.Addresses.
func (t *transactions) Lost(to string, n int, cause transaction.Loss, why string) {
	totals := &t.client.router.Table.Past
	switch cause {
	case transaction.LostNoReceiver:
		totals.CountDropped(forward.DropNoDestination, n)
	case transaction.LostExpired:
		totals.CountDropped(forward.DropExpired, n)
	case transaction.LostFailed:
		totals.CountDropped(forward.DropFailed, n)
	}
	t.of.lost(to, n, why)
	if !strings.HasPrefix(to, string(t.of.Tenant)) { // the short name from an anonymous message
		to, _ = t.of.Tenant.long(to) // CheckSend has accepted it
	}
	t.of.Ledger().AddDropped(to, n)
}

// Leftovers implements transaction.Addresses.
func (t *transactions) Leftovers() leftover.Account { return t.of.leftovers() }

// loopbackCapacity is the capacity of the link on which a commit forwards its messages. They are in memory already, and a receiver may
// want all of them before it accepts any.
const loopbackCapacity = 1 << 20

// Open implements transaction.Addresses.
func (t *transactions) Open(link links.Info) (*links.Receiver, *amqp.Error) {
	c := t.client
	name, changes := address.Parse(link.Address, c.router.Identity), c.router.Table.Changes()
	if name.Class == address.Mobile && changes.AnyPaused() && changes.Paused(name.Text) {
		return nil, amqp.Errorf(amqp.CondIllegalState, "the settings of the address are being changed; try again")
	}
	b := c.budgets
	b.Capacity = loopbackCapacity
	b.MostCapacity = 0
	b.InitialCredit = 0
	b.TuneBytes = false
	b.MaxMessageSize = 0
	// The new Client has counters of its own, because the counters of c already include these messages.
	sender := &Client{router: c.router, budgets: b, peer: c.peer, class: c.class, commits: true}
	target := &messaging.Target{Address: link.Address, Capabilities: link.Capabilities}
	l, _, refusal := sender.attachSender(&Request{Attach: &frames.Attach{Target: messaging.TargetField{Target: target}}, conn: t.of})
	if refusal != nil {
		return nil, refusal
	}
	return l.(*links.Receiver), nil
}
