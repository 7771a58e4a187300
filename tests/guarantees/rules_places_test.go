package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A place is where messages wait, with the means to keep them there.
type place struct {
	name      string
	kinds     []addressKind
	configure func(*bubble.Options) // optional
	// takes reports whether the messages of the cell's senders can wait there. Nil stands for all.
	takes func(*fixture, cell) bool
	// attach connects the receiver or the broker.
	attach func(*fixture)
	// hold makes messages wait, for at most holdTime.
	hold func(*fixture) (release func())
	// costlyMessages is how many a connection has to send at once before its further messages wait.
	costlyMessages int
}

// holdTime is below the timeouts of an attach, a handover and an outage.
const holdTime = 6 * time.Second

const (
	brokerQueue = "queue"
	brokerTopic = topic + "/queue"
)

var (
	linkRouted      = []addressKind{{name: "link-route", target: brokerQueue}}
	waypoint        = []addressKind{{name: "waypoint", target: brokerQueue}}
	autoLinked      = []addressKind{{name: "auto-link", target: brokerQueue}}
	multicastLinked = []addressKind{{name: "multicast", target: brokerTopic, fansOut: true}}
)

var places = []*place{
	{name: "address", kinds: kindsNamed("balanced", "topic", "work-queue", "accept-queued"), attach: attachIdleWorker, hold: withholdCredit},
	{
		name: "worker-away", kinds: kindsNamed("work-queue", "single-active", "dead-letters", "accept-queued"),
		attach: attachWorker, hold: killWorker,
	},
	// brokers.md#recovery: other senders are refused, or get their messages back.
	{
		name: "broker-away", kinds: linkRouted, configure: withLinkRoute, attach: attachBroker, hold: stopBroker,
		takes: func(f *fixture, _ cell) bool { return f.jms && f.anonymous },
	},
	{
		name: "broker-away", kinds: waypoint, configure: withWaypoint, attach: attachBroker, hold: stopBroker,
		takes: func(f *fixture, _ cell) bool { return f.jms },
	},
	// brokers.md#anonymous-senders: the router opens a link for the first message.
	{
		name: "broker-attach", kinds: linkRouted, configure: withLinkRoute, attach: attachBroker, hold: freezeBroker,
		takes: anonymousOnly,
	},
	// configuration.md#changing-an-address-in-use: other senders are detached.
	{
		name: "reattach", kinds: kindsNamed("balanced", "topic"), attach: attachWorker, hold: pauseAddress,
		takes: anonymousOnly,
	},
	// The same section: an address changes by itself unless a client is attached at that router or its edge routers.
	{
		name: "handover", kinds: autoLinked, configure: withAutoLink, attach: attachBroker, hold: beginHandover,
		takes: func(f *fixture, c cell) bool {
			return f.anonymous || c.path.hops() > 0 && c.path.name != "edge-up"
		},
	},
	// A multicast needs no credit from another interior router, so it waits there and not at the sender's.
	{
		name: "handover", kinds: multicastLinked, configure: withAutoLink, attach: attachBroker, hold: beginHandover,
		takes: func(_ *fixture, c cell) bool { return c.path.name == "interiors" },
	},
	// flow-control.md#slow-filters
	{
		name: "filters", kinds: kindsNamed("multicast", "shared"), attach: attachCostlyFilter, hold: occupyEvaluators,
		costlyMessages: 4,
	},
	{
		name: "publish", kinds: kindsNamed("topic"), attach: attachManyFilters, hold: occupyEvaluators,
		costlyMessages: 8,
	},
}

func anonymousOnly(f *fixture, _ cell) bool { return f.anonymous }

func kindsNamed(names ...string) []addressKind {
	return slices.DeleteFunc(slices.Clone(addressKinds), func(k addressKind) bool {
		return !slices.Contains(names, k.name)
	})
}

func withLinkRoute(o *bubble.Options) {
	o.LinkRoutes = []config.LinkRoute{{Prefix: brokerQueue, Direction: "in", ContainerID: brokerID}}
}

func withAutoLink(o *bubble.Options) {
	o.AutoLinks = []config.AutoLink{
		{Address: brokerQueue, ContainerID: brokerID},
		{Address: brokerTopic, ContainerID: brokerID},
	}
}

func withWaypoint(o *bubble.Options) {
	withAutoLink(o)
	o.Addresses = append(o.Addresses, config.Address{Prefix: brokerQueue, Waypoint: true, EgressPhase: 1})
}

func attachIdleWorker(f *fixture) { f.receiver = f.worker(f.far, f.source, 0, 0) }
func attachWorker(f *fixture)     { f.receiver = f.worker(f.far, f.source, 1000, 0) }
func attachBroker(f *fixture)     { f.broker = f.startBroker(f.far) }

func attachCostlyFilter(f *fixture) {
	f.receiver = f.worker(f.far, f.source, 1000, 0, withSelector(costlyClause+"colour = 'red'"))
}

// attachManyFilters adds shared subscriptions that match nothing. Three costly messages use up what a connection may
// spend on their filters in one read, and the rest wait to be published.
func attachManyFilters(f *fixture) {
	attachWorker(f)
	s := f.dial("filters", f.far, config.RoleNormal).begin(0, false, sessionWindow)
	for i := range 68 {
		a := amqptest.Receiving(fmt.Sprint("filter", i), uint32(i), fmt.Sprintf("$share/s%d/%s", i, f.source))
		withSelector(fmt.Sprintf("filler LIKE 'a%s' OR k = %d", strings.Repeat("_", 1000), i))(a.Source)
		s.attach(a)
	}
}

func withholdCredit(f *fixture) (release func()) {
	return func() {
		f.receiver.prefetch = 1000
		f.receiver.step()
	}
}

func killWorker(f *fixture) (release func()) {
	f.receiver.conn.abort()
	f.sleep(propagation)
	return func() { attachWorker(f) }
}

func stopBroker(f *fixture) (release func()) {
	f.broker.close()
	f.sleep(propagation)
	return func() { attachBroker(f) }
}

// freezeBroker keeps the broker from reading, so that it answers no attach.
func freezeBroker(f *fixture) (release func()) {
	f.broker.throttled = true
	return func() {
		f.broker.throttled = false
		f.broker.wake.Broadcast()
	}
}

// pauseAddress does what the first and the last step of "sluice manage reattach" do for anonymous senders.
func pauseAddress(f *fixture) (release func()) {
	for _, r := range f.routers {
		r.Inside().Shared.Table.Changes().Pause(f.addressKind.target)
	}
	return func() {
		for _, r := range f.routers {
			f.unlocked(func() { r.Inside().Shared.Table.Changes().Resume(f.addressKind.target) })
		}
	}
}

// beginHandover changes the address at the broker's router, which then waits for its auto-link to attach again.
func beginHandover(f *fixture) (release func()) {
	release = freezeBroker(f)
	changed := config.Address{Prefix: f.addressKind.target, Distribution: config.Closest}
	f.unlocked(func() { f.far.router.ReloadWith(changed) })
	f.sleep(tick)
	return release
}

// occupyEvaluators books holdTime of filter work for another client of each router, which real filters would
// have to spend in CPU time.
func occupyEvaluators(f *fixture) (release func()) {
	const name, stepTime = "busy", 4 * time.Nanosecond
	for _, r := range f.routers {
		f.dial(name, site{router: r}, config.RoleNormal)
	}
	f.sleep(tick)
	for _, r := range f.routers {
		for _, c := range r.Inside().All() {
			c.Driver.Do(func(conn *transport.Conn) {
				if conn.Remote().ContainerID == name {
					r.Inside().Shared.Table.Topics.Evaluator.ChargeCompile(conn, int(holdTime/stepTime))
				}
			})
		}
	}
	end := time.Now().Add(holdTime)
	return func() { f.sleep(time.Until(end)) }
}

// beginWait attaches the receiver and n senders, whose messages then wait at the place until endWait.
func (f *fixture) beginWait(n int) []*sender {
	f.place.attach(f)
	f.sleep(propagation)
	for range n {
		f.newSender().answersDrain = func() bool { return false } // like most libraries
	}
	f.release = f.place.hold(f)
	for _, s := range f.senders {
		f.sendCostly(s)
	}
	return f.senders
}

func (f *fixture) sendCostly(s *sender) { f.send(s, f.place.costlyMessages, 8, traits{costly: true}) }

// endWait checks that the messages have waited, and lets them go on.
func (f *fixture) endWait() {
	f.Helper()
	if early := f.arrived(); len(early) > 0 {
		f.Errorf("%d messages have not waited, from %v on", len(early), early[0])
	}
	f.release()
}

// arrived returns what the receiver or the broker has got, apart from the messages of sendCostly.
func (f *fixture) arrived() []*message {
	var all []*message
	if f.broker != nil {
		all = f.broker.queue
	} else {
		all = f.receiver.received
	}
	return slices.DeleteFunc(slices.Clone(all), func(m *message) bool { return m.costly })
}

// wantArrived checks that these batches arrive, each sender's in order, and nothing else.
func (f *fixture) wantArrived(batches ...batch) {
	f.Helper()
	f.sleep(propagation)
	got, want := map[*sender][]*message{}, map[*sender][]batch{}
	for _, m := range f.arrived() {
		got[m.sender] = append(got[m.sender], m)
	}
	for _, b := range batches {
		sent := b.in(f.messages)
		if len(sent) == 0 {
			f.Fatalf("a sender has got no credit: %s", f.status())
		}
		want[sent[0].sender] = append(want[sent[0].sender], b)
	}
	for _, s := range f.senders {
		f.wantBatches("the receiver of "+s.name, got[s], want[s])
	}
}
