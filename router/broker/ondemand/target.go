package ondemand

import (
	"slices"
	"strconv"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/broker/internal/outage"
	"sluice/router/broker/relay"
	"sluice/router/broker/routes"
	"sluice/router/broker/transaction"
	"sluice/router/forward"
	"sluice/router/forward/pending"
	"sluice/router/wire/qd"
)

// priority is the priority of all routed messages while they are in the router, so that they keep their order, as on any
// routed link.
const priority = 4

// serial numbers the links and their addresses.
var serial atomic.Uint64

// A target is an address that the anonymous links of a connection send to.
type target struct {
	of    *Links
	key   key
	state state

	capability string              // the JMS destination capability of the latest message
	from       *transport.Endpoint // the incoming link of that message, or the coordinator link for a posting
	usedAt     int64               // when that message came, by clock.Now
	since      int64               // when the route table was asked, or the attach began, by clock.Now
	asking     bool                // the route table has not answered yet
	outage     outage.Wait         // begun while the messages wait for a broker

	parked pending.Queue
	parts  []*part // the parts of the target's postings; some may have ended

	interest *forward.Interest // nil unless the state is shared
	delayed  delayedOutcomes

	wanted  *frames.Attach
	request relay.Request
	address *forward.Address // the hidden address; like sender and feed, nil unless state.linked is true
	sender  *links.Sender
	feed    *relay.Feed

	brokerDelays bool // the latest link offers delayed delivery
}

// step applies the event e, and reports whether it was allowed. A forbidden event is an internal error, which closes the
// connection and discards the target.
func (t *target) step(e event) (allowed bool) {
	next := transitions[t.state][e]
	switch {
	case next != never:
		t.become(next)
	case t.state != never:
		t.of.conn.InternalError("event %d is forbidden for an on-demand link in state %d", e, t.state)
		t.discard()
	}
	return next != never
}

// discard ends the target's link and releases its parked messages, whatever its state, so that its connection can end. The
// target ignores later events.
func (t *target) discard() {
	c := t.of
	t.unlink()
	t.outage.End()
	t.become(never)
	c.queue = slices.DeleteFunc(c.queue, func(o *target) bool { return o == t })
	if c.targets[t.key] == t {
		delete(c.targets, t.key)
	}
	t.parked.Refuse(messaging.Released)
}

// become changes the state, and updates the connection's counts and its list of linked targets.
func (t *target) become(next state) {
	c := t.of
	was := t.state
	t.state = next
	c.count(was, -1)
	c.count(t.state, 1)
	switch {
	case t.state.linked() && !was.linked():
		c.linked = append(c.linked, t)
	case was.linked() && !t.state.linked():
		c.linked = slices.DeleteFunc(c.linked, func(o *target) bool { return o == t })
	}
}

func (c *Links) count(s state, n int) {
	switch s {
	case finding:
		c.finding += n
	case plain:
		c.plain += n
	case shared:
		c.shared += n
	}
}

// take forwards or parks a message. It returns false, and leaves d to the caller, if the address is known to have no link
// route.
func (t *target) take(from *forwarder, d *links.Delivery, capability string) bool {
	t.usedAt, t.capability, t.from = t.of.conn.Now, capability, from.link.Endpoint()
	if p := postingOf(d); p != nil {
		t.from = t.key.coordinator // the link to the broker has to share the coordinator's session
		t.join(p.part)
	}
	if t.state == plain && t.staysPlain() {
		return false
	}
	from.routed = true
	if t.state == open {
		t.forward(from, []*links.Delivery{d})
		return true
	}
	t.parked.Add(from, d)
	if t.state == unused && t.step(needed) {
		t.ask()
	}
	return true
}

// staysPlain reports whether the address still counts as having no link route. It asks the route table again if the last
// answer is older than recheckTime, and returns false if that finds a route at once.
func (t *target) staysPlain() bool {
	if !t.asking && t.of.conn.Now-t.since >= int64(recheckTime) {
		t.ask()
	}
	return t.state == plain || t.state == unused || t.state == never
}

// forward gives messages to the link.
func (t *target) forward(from *forwarder, batch []*links.Delivery) {
	batch = from.discardVoid(batch)
	if !t.brokerDelays {
		batch = from.rejectUnpromised(batch)
	}
	for _, d := range batch {
		d.Deadline = 0 // the broker decides what becomes of an expired message
		if p := postingOf(d); p != nil {
			p.departs()
		}
	}
	if len(batch) > 0 {
		t.address.Forward(from.link, batch)
	}
}

// ask asks the route table where a link would go if the client attached one to the address. The table answers at once,
// except at an edge router, which may have to ask its interior router.
func (t *target) ask() {
	c := t.of
	a := qd.Attach(amqp.RoleSender, "", t.key.to)
	a.Name = "anonymous-" + strconv.FormatUint(serial.Add(1), 10)
	a.Source.Outcomes = []amqp.Symbol{"amqp:accepted:list", "amqp:rejected:list", "amqp:released:list", "amqp:modified:list"}
	a.DesiredCapabilities = []amqp.Symbol{capDelayedDelivery}
	if t.capability != "" {
		a.Target.Target.Capabilities = []amqp.Symbol{amqp.Symbol(t.capability)}
	}
	t.wanted = a
	t.since = c.conn.Now
	t.asking = true
	q := routes.Attach{
		Attach: a, Endpoint: t.from, Budgets: c.Budgets, Transacted: t.key.coordinator != nil,
		Open:      func(q relay.Request) { t.routesAnswered(func() { t.enqueue(q) }) },
		Otherwise: func() { t.routesAnswered(t.notRouted) },
		Answer:    t.answer,
	}
	if !c.Routes.Attach(c.Client, q) {
		q.Otherwise()
		if t.state == plain { // no other router had to be asked, so the answer is not worth remembering
			t.end()
		}
	}
}

// answer is the callback routes.Attach.Answer. It handles a refusal by the route table, and the acceptance, refusal or end
// of the link.
func (t *target) answer(_ transport.Link, reply *frames.Attach, why *amqp.Error) {
	switch {
	case t.asking:
		t.routesAnswered(func() { t.refuse(why) })
		return
	case why == nil:
		if !t.step(answered) {
			return
		}
		if t.outage.Begun() && !t.of.conn.Opened() {
			t.discardResent()
		}
		t.outage.End()
		t.brokerDelays = slices.Contains(reply.OfferedCapabilities, capDelayedDelivery)
		pending.Resume(&t.parked, t.forward)
	case t.state == attaching:
		t.refuse(why)
	default:
		if !temporary(why) { // if several messages were on the link, their outcomes do not show the reason
			t.of.Failed(t.key.to, why)
		}
		t.end()
	}
	t.of.review()
}

// routesAnswered calls act for the answer of the route table, unless the target has been forgotten meanwhile.
func (t *target) routesAnswered(act func()) {
	t.asking = false
	if t.of.targets[t.key] == t {
		act()
		t.of.review()
	}
}

// notRouted passes the parked messages to the plain forwarder, because there is no link route. During an outage it retries
// instead until the wait has expired, so that the messages do not bypass the broker.
func (t *target) notRouted() {
	if t.outage.Begun() && !t.outage.Expired() { // the route may be gone only until the broker's router returns
		t.retryLater(t.outage.Refusal())
		return
	}
	t.outage.End()
	if !t.step(noRoute) {
		return
	}
	pending.Resume(&t.parked, func(f *forwarder, batch []*links.Delivery) {
		plain := batch[:0]
		for _, d := range batch {
			plain = f.appendPlain(plain, d)
		}
		f.forwardPlain(plain)
	})
	if t.of.plain > maxPlain {
		t.end()
	}
}

func (t *target) enqueue(q relay.Request) {
	if slices.ContainsFunc(t.parts, func(p *part) bool { return p.txn.ID().Local() }) {
		t.refuse(transaction.ErrAtBroker(t.key.to))
		return
	}
	if !t.step(routeFound) {
		return
	}
	t.request = q
	t.of.queue = append(t.of.queue, t)
}

// attach opens the link.
func (t *target) attach() {
	c := t.of
	q := t.request
	if !t.step(admitted) {
		return
	}
	t.since, t.request = c.conn.Now, relay.Request{}
	rule := c.Treatment(address.Parse(t.key.to, c.Routes.Self))
	name := reserved.RoutedTarget(t.wanted.Name, t.key.to)
	t.address = c.Table.AcquireAs(name, func(address.Address) forward.Treatment {
		return forward.Treatment{Priority: priority, HighBytes: rule.HighBytes, LowBytes: rule.LowBytes, HighCount: rule.HighCount, LowCount: rule.LowCount}
	})
	peer := links.ClientPeer(c.Routes.Self.ID, links.BelieveNone, links.AnnotateNone)
	peer.Broker = true
	info := links.Info{Address: t.key.to, Key: t.address.Key, Class: links.Endpoint}
	t.sender = t.address.NewWatchedSender(t.wanted, c.Budgets, peer, info, c.wake)
	t.feed = relay.NewFeed(q, t.sender)
	t.feed.Begin()
}

// refuse handles a link that could not be opened. Unless the parked messages wait for the broker, it rejects them with the
// reason. Outside of transactions it releases them instead if a later attempt may succeed.
func (t *target) refuse(why *amqp.Error) {
	if t.awaitsBroker(why) {
		t.retryLater(why)
		return
	}
	t.of.Refused(t.wanted, why)
	outcome := messaging.Rejected(why)
	if temporary(why) && t.key.coordinator == nil { // in a transaction, the rejection gives the commit its reason
		outcome = messaging.Released
	}
	t.parked.Refuse(outcome)
	t.end()
}

// idle reports whether all messages that the link was given have their outcomes. If not, the connection's links
// are reviewed when that may have changed.
func (t *target) idle() bool {
	t.sender.Outlet().WatchLoad()
	m := t.address.Measure()
	return m.Waiting == 0 && m.Outstanding == 0
}

// unlink closes the target's link, or gives up its interest in the shared address, if it has either.
func (t *target) unlink() {
	if t.interest != nil {
		t.passDelayed()
		t.outage.End()
		t.interest.Close()
		t.interest = nil
	}
	if t.feed != nil {
		t.feed.Close()
		t.address.Forsake()
		t.address = nil
		t.sender = nil
		t.feed = nil
	}
}

// end closes the target's link and forgets the target. If messages are parked, the target stays, and asks for a route again.
func (t *target) end() {
	t.unlink()
	if !t.step(ended) {
		return
	}
	if t.parked.Len() == 0 {
		delete(t.of.targets, t.key)
		return
	}
	if t.step(needed) {
		t.ask()
	}
}

// expire applies the target's timeouts: for delayed outcomes, an unanswered attach, overdue postings and idleness. It also
// ends a shared target without parked messages whose address no longer leads to a broker.
func (t *target) expire(now int64) {
	if now-t.delayed.since >= int64(withdrawalTime) {
		t.passDelayed()
	}
	unusedFor := now - t.usedAt
	switch {
	case t.state == attaching && now-t.since >= int64(attachTimeout):
		t.refuse(amqp.Errorf(amqp.CondDetachForced, "the broker did not answer the attach within %v", attachTimeout))
	case t.overdue():
		t.end()
	case t.state == shared && t.parked.Len() == 0 && !t.refresh():
		t.end()
	case unusedFor < int64(IdleTime):
	case t.state == plain, t.state == open && t.idle(), t.state == shared && t.parked.Len() == 0:
		t.end()
	}
}
