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
	"sluice/router/forward"
	"sluice/router/internal/addressing/reserved"
	"sluice/router/internal/broker/outage"
	"sluice/router/internal/broker/transaction"
	"sluice/router/internal/forwarding/pending"
	"sluice/router/qd"
	"sluice/router/relay"
	"sluice/router/routes"
)

// priority is that of all messages while they are in the router: they keep their order, as on any routed link.
const priority = 4

// serial numbers the links and their addresses.
var serial atomic.Uint64

// A target is an address that the anonymous links of a connection send to.
type target struct {
	of    *Links
	key   key
	state state

	capability string              // of the latest message
	from       *transport.Endpoint // its link
	usedAt     int64               // when it came, by clock.Now
	since      int64               // when the routes were asked, or the link was attached
	asking     bool                // the routes have not answered
	outage     outage.Wait         // begun while the messages wait for a broker

	parked pending.Queue
	parts  []*part // of its postings; some may have ended

	interest *forward.Interest // nil unless the state is shared
	delayed  delayedOutcomes

	wanted  *frames.Attach
	request relay.Request
	address *forward.Address // like the fields below, nil unless the state is linked
	sender  *links.Sender
	feed    *relay.Feed

	brokerDelays bool // the latest link offers delayed delivery
}

// step lets e happen. A forbidden event costs the connection, and discards the target.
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

// discard gives up all that the target has, whatever its state, so that its connection can end. It ignores later events.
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

// become changes the state, and keeps the counts of the connection.
func (t *target) become(next state) {
	c, was := t.of, t.state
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

// take takes a message, unless it is known that there is no route.
func (t *target) take(from *forwarder, d *links.Delivery, capability string) bool {
	t.usedAt, t.capability, t.from = t.of.conn.Now, capability, from.link.Endpoint()
	if p := postingOf(d); p != nil {
		t.from = t.key.coordinator // whose session the link has to share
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

// staysPlain asks the routes again if their answer is old. It returns false if they have found a route at once.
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
		batch = from.rejectScheduled(batch)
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

// ask asks the routes as if the client attached a link to the address. They answer at once, except at an edge router.
func (t *target) ask() {
	c := t.of
	a := qd.Attach(amqp.RoleSender, "", t.key.to)
	a.Name = "anonymous-" + strconv.FormatUint(serial.Add(1), 10)
	a.Source.Outcomes = []amqp.Symbol{"amqp:accepted:list", "amqp:rejected:list", "amqp:released:list", "amqp:modified:list"}
	a.DesiredCapabilities = []amqp.Symbol{capDelayedDelivery}
	if t.capability != "" {
		a.Target.Target.Capabilities = []amqp.Symbol{amqp.Symbol(t.capability)}
	}
	t.wanted, t.since, t.asking = a, c.conn.Now, true
	q := routes.Attach{
		Attach: a, Endpoint: t.from, Budgets: c.Budgets, Transacted: t.key.coordinator != nil,
		Open:      func(q relay.Request) { t.routesAnswered(func() { t.enqueue(q) }) },
		Otherwise: func() { t.routesAnswered(t.notRouted) },
		Answer:    t.answer,
	}
	if !c.Routes.Attach(c.Client, q) {
		q.Otherwise()
		if t.state == plain { // nobody had to be asked, so there is nothing to remember
			t.end()
		}
	}
}

// answer hears the refusal of the routes, or that the link has been attached, was refused or has ended.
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
		if !temporary(why) { // no outcome tells the reason if several messages were on the link
			t.of.Failed(t.key.to, why)
		}
		t.end()
	}
	t.of.review()
}

// routesAnswered acts on the answer, unless the target has been forgotten meanwhile.
func (t *target) routesAnswered(act func()) {
	t.asking = false
	if t.of.targets[t.key] == t {
		act()
		t.of.review()
	}
}

func (t *target) notRouted() {
	if t.outage.Begun() && !t.outage.Expired() { // the route may have gone with the broker's router, which must not be bypassed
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
	c, q := t.of, t.request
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

// refuse ends the parked messages, for which there is no link. They are rejected with the reason, unless a later
// attempt may succeed.
func (t *target) refuse(why *amqp.Error) {
	if t.awaitsBroker(why) {
		t.retryLater(why)
		return
	}
	t.of.Refused(t.wanted, why)
	outcome := messaging.Rejected(why)
	if temporary(why) && t.key.coordinator == nil { // a commit fails with the reason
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

// unlink gives the link or the shared address up, if there is one.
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
		t.address, t.sender, t.feed = nil, nil, nil
	}
}

// end ends the target's link. Messages that have come for the next one begin anew.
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

// expire ends what has lasted too long.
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
