package guarantees

import (
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A kind is a kind of address: where senders send, and where receivers can get the messages.
type kind struct {
	name    string
	targets []string
	sources []source
	settler settler
}

// A settler is who decides the outcome that a sender sees.
type settler int

const (
	byReceivers settler = iota
	byMatching          // the receivers, but a message that nobody selects is accepted
	byRouter
	byBroker
)

// A source is an address for receivers.
type source struct {
	address    string // empty for a dynamic one
	only       string // if not empty, the one target whose messages it gets
	competing  bool   // its receivers share the messages
	redelivers bool   // what a lost receiver had not settled goes to another one
	outlasts   bool   // likewise, unless its sender is anonymous
	fallback   bool   // its receivers get what nobody else is there for
	selectors  bool
	jms        bool // its receivers have the capability "topic"
	polled     bool // its receivers ask for a queue
	exclusive  bool // its receivers are the successive workers of one durable subscription
}

func (s *source) shared() bool { return strings.HasPrefix(s.address, "$share/") }

func (s *source) named() bool { return s.shared() || s.exclusive }

// skippable reports whether the patience applies to its receivers.
func (s *source) skippable() bool { return s.named() || !s.competing && s.address != "" }

// skipsAll reports whether the patience applies to all receivers of the kind.
func (k *kind) skipsAll() bool {
	return !slices.ContainsFunc(k.sources, func(s source) bool { return !s.skippable() })
}

func (k *kind) fansOut() bool {
	return slices.ContainsFunc(k.sources, func(s source) bool { return !s.competing && s.address != "" })
}

const (
	doorOpen   = events + "/door/open"
	doorClosed = events + "/door/closed"
)

var (
	balancedKind  = &kind{name: "balanced", targets: []string{jobs}, sources: []source{{address: jobs, competing: true, outlasts: true}}}
	closestKind   = &kind{name: "closest", targets: []string{"near"}, sources: []source{{address: "near", competing: true, outlasts: true}}}
	redeliverKind = &kind{name: "redeliver", targets: []string{"again"}, sources: []source{
		{address: "again", competing: true, redelivers: true, outlasts: true},
	}}
	fallbackKind = &kind{name: "fallback", targets: []string{orders}, sources: []source{
		{address: orders, competing: true}, {address: orders, competing: true, fallback: true},
	}}
	multicastKind = &kind{name: "multicast", targets: []string{topic}, settler: byMatching, sources: []source{{address: topic, selectors: true}}}
	alarmKind     = &kind{name: "multicast-fallback", targets: []string{"alarms"}, sources: []source{
		{address: "alarms"}, {address: "alarms", competing: true, fallback: true},
	}}
	topicKind = &kind{name: "topic", targets: []string{doorOpen, doorClosed}, settler: byMatching, sources: []source{
		{address: doorOpen, only: doorOpen, selectors: true},
		{address: events + "/#", selectors: true},
		{address: events + "/*/open", only: doorOpen, selectors: true},
		{address: "$share/a/" + doorOpen, only: doorOpen, competing: true, redelivers: true, selectors: true},
		{address: "$share/b/" + events + "/#", competing: true, redelivers: true},
	}}
	wildcardKind = &kind{name: "wildcard", targets: []string{"sensors/hall"}, settler: byMatching, sources: []source{{address: "sensors/#"}}}
	exchangeKind = &kind{name: "exchange", targets: []string{"x"}, settler: byRouter, sources: []source{
		{address: "bound", competing: true}, {address: topic + "/bound"},
	}}
	replyKind    = &kind{name: "reply", sources: []source{{}}}
	waypointKind = &kind{name: "waypoint", targets: []string{"stored"}, settler: byBroker, sources: []source{
		{address: "stored", competing: true, redelivers: true},
	}}
	linkRouteKind = &kind{name: "link-route", targets: []string{"routed"}, settler: byBroker, sources: []source{
		{address: "routed", competing: true, redelivers: true},
	}}
)

// kinds has those twice that have most to go wrong.
var kinds = []*kind{
	balancedKind, closestKind, redeliverKind, fallbackKind, multicastKind, multicastKind, alarmKind, alarmKind,
	topicKind, topicKind, wildcardKind, wildcardKind, exchangeKind, replyKind, waypointKind, linkRouteKind,
}

// standbyTopology gives the edge router U two uplinks. B stays reachable whichever of their interior routers stops.
const standbyTopology = "B-A C-B C-A U-A U-C"

// topologies list connections, with the dialling router first. Routers from U on are edge routers.
var topologies = []string{
	"A", "A",
	"B-A", "B-A C-B", "U-A", "U-A B-A V-B", "U-A V-A",
	standbyTopology,
	"B-A C-B D-C D-A",
	"B-A C-B D-C E-D E-A",
	"B-A C-B D-C E-D F-E F-A U-B",
}

// sizeMixes are the body sizes among which the messages of a run choose.
var sizeMixes = [][]int{
	{100},
	{0, 1, 100, 3000},
	{200, 15_000, 15_000, 15_000, 20_000, 40_000},
	{200, 15_000, 40_000},
	{0, 100, 15_000, 100_000, 160 << 10},
	{100, 40_000, 300 << 10, 3 << 20},
}

// A plan is what a seed draws before the run. Each feature is left out of many plans, so that
// it cannot hide the faults of the others.
type plan struct {
	seed   uint64
	origin amqp.SequenceNo // of all counters, under the seeded scheduler

	backlogs bool // see jobsStayWithTheirSender, workerReattaches, fleetGetsCommands and backlogMeetsShutdown
	greedy   bool // see startGreedyClient
	squeezed bool // see squeezeNeighbours
	suspends bool // see suspendAddresses

	exclusive      bool // the topic has an exclusive subscription; see exclusiveWorkerChanges
	largeFrames    bool // the routers take frames of 64 KiB, as sites do
	wholeBytes     bool // all addresses have that setting instead of the default; see checkAborts
	uplinkFaults   bool // the line of an edge router drops packets, and its interior router stops
	firstPolls     bool // new workers poll without waiting
	fedTopic       bool // auto-links feed a topic and an exchange from brokers
	closestJobs    bool // the work queues, other than the single active one, are closest instead of balanced
	offByOne       bool // some producers announce an initial-delivery-count of 1 and count from 0
	closestBinding bool // the exchange feeds a closest address instead of a balanced one

	topology string
	rtt      time.Duration // of each connection between routers
	thin     bool          // those connections carry 100 Mbit/s

	bandwidth int64 // otherwise their bits per second; 0 for no limit

	tight    bool // small buffers and marks
	kinds    []*kind
	sizes    []int
	crowd    bool // every router has a receiver, and senders that begin at the same moment
	files    bool // large messages cross on their way to several receivers
	flood    bool // before the end, one sender tries to fill the routers
	visitors bool // many senders come, send and go
	patience bool // slow subscribers are skipped, at least for part of the run
	retunes  bool // reloads change the limits and timeouts of the addresses in use

	artemis bool // the broker of the waypoint is that product, and drains like it

	longSelectors   bool // summaries come in parts, and the names of shared subscriptions have placeholders
	costlySelectors bool // connections leave them to the evaluator

	presettled, anonymous, interleaving, sharedSessions, priorities, ttl, selectors bool
	slow, grantOnce, refusals, departures, kills                                    bool
	cuts, stalls, crashes, shutdowns, reloads, freezes                              bool

	implicitTopic, stalledSibling, internalErrors, tapped, enrolled                  bool
	policy, tenants, memoryLimit, heartbeats                                         bool
	aborts, secondSettlement, lateReplies, ignoredOutcomes, busyWorkers, lateWorkers bool
	stored                                                                           bool // every router has a disk; see mixed_stored_test.go
	frameworks, reattaches                                                           bool // see mixed_applications_test.go
	workQueue, singleActive, deadLetters, acceptQueued, messageGroups                bool // see crew
}

func (p *plan) hasBroker() bool {
	return slices.ContainsFunc(p.kinds, func(k *kind) bool { return k.settler == byBroker })
}

// options configures a router. The exchange and the broker are at A.
func (p *plan) options(id string) bubble.Options {
	o := path{}.options()
	if p.deadLetters || p.acceptQueued {
		withDeadLetters(&o)
	}
	for i := range o.Addresses {
		a := &o.Addresses[i]
		if p.closestJobs && a.WorkQueue {
			a.Distribution = config.Closest
		}
		if a.DeadLetterAddress != "" {
			a.DeadLetterAddress = deadLettersOf(a.Prefix)
		}
	}
	rule := func(prefix string, set func(*config.Address)) {
		a := config.DefaultAddress()
		a.Prefix = prefix
		set(&a)
		o.Addresses = append(o.Addresses, a)
	}
	rule(failFast, func(a *config.Address) { a.WithoutReceiver = "release" })
	rule(stallingPrefix, func(a *config.Address) { a.SingleActive, a.UnsettledTimeout = true, mixedUnsettledTimeout })
	rule(stoppedQueue, func(a *config.Address) { a.WorkQueue, a.AcceptWhen, a.DeadLetterAddress = true, "queued", savedQueue })
	rule(stoppedOrderedQueue, func(a *config.Address) { a.SingleActive, a.AcceptWhen = true, "queued" })
	rule(parcels, func(a *config.Address) { a.MessageGroups = true })
	rule(savedQueue, func(a *config.Address) { a.WorkQueue = true })
	rule("near", func(a *config.Address) { a.Distribution = config.Closest })
	rule("again", func(a *config.Address) { a.Redeliver = true })
	rule("alarms", func(a *config.Address) { a.Distribution, a.Fallback = config.Multicast, true })
	rule("sensors", func(a *config.Address) { a.Distribution = config.Topic })
	rule(fedTopic, func(a *config.Address) { a.Distribution = config.Topic })
	rule("answers", func(a *config.Address) { a.Distribution = config.Topic })
	rule("bound", func(a *config.Address) {
		if p.closestBinding {
			a.Distribution = config.Closest
		}
	})
	rule("x", func(*config.Address) {})
	rule("stored", func(a *config.Address) { a.Waypoint, a.EgressPhase = true, 1 })
	for _, q := range p.storedQueues() {
		o.Addresses = append(o.Addresses, q.sections()...)
	}
	if p.tight {
		l := &o.Limits
		l.SessionBytes, l.LinkBytes, l.OutgoingHigh, l.OutgoingLow = 512<<10, 256<<10, 64<<10, 32<<10
	}
	if p.largeFrames {
		o.Limits.MaxFrameSize = 64 << 10
	}
	if p.heartbeats {
		o.Limits.IdleTimeout = config.RouterIdleTimeout // routers and clients share these limits
	}
	if p.memoryLimit {
		o.MemoryLimit = smallMemory
	}
	if p.policy {
		o.Vhosts = mixedVhosts
	}
	if id == "A" {
		o.Exchanges = []config.Exchange{{Name: "x", Address: "x"}}
		o.Bindings = []config.Binding{{Exchange: "x", Key: "#", NextHop: "bound"}, {Exchange: "x", Key: "#", NextHop: topic + "/bound"}}
	}
	if id == "A" && slices.Contains(p.kinds, waypointKind) {
		o.AutoLinks = []config.AutoLink{{Address: "stored", ContainerID: brokerID}, {Address: "stored", ContainerID: brokerID, In: true, Phase: 1}}
	}
	if id == "A" && slices.Contains(p.kinds, linkRouteKind) {
		o.LinkRoutes = []config.LinkRoute{{Prefix: "routed", Direction: "in", ContainerID: brokerID}, {Prefix: "routed", Direction: "out", ContainerID: brokerID}}
		o.LinkRoutes = append(o.LinkRoutes, bankRoutes...)
		o.AutoLinks = append(o.AutoLinks, config.AutoLink{Address: bankWaypoint, ContainerID: bankID},
			config.AutoLink{Address: bankWaypoint, ContainerID: bankID, In: true, Phase: 1})
	}
	if slices.Contains(p.kinds, linkRouteKind) {
		o.LinkRoutes = append(o.LinkRoutes, ledgerRoute(id))
		o.Addresses = append(o.Addresses, config.Address{Prefix: bankWaypoint, EgressPhase: 1})
	}
	if id == "A" && p.fedTopic {
		o.AutoLinks = append(o.AutoLinks, config.AutoLink{Address: fedTopic, ContainerID: feedID, In: true},
			config.AutoLink{Address: fedExchange, ContainerID: exchangeFeedID, In: true})
		o.Exchanges = append(o.Exchanges, config.Exchange{Name: fedExchange, Address: fedExchange})
		o.Bindings = append(o.Bindings, config.Binding{Exchange: fedExchange, Key: "red", NextHop: fedBinding})
	}
	if p.hasBroker() {
		addDepot(&o, id)
	}
	if p.wholeBytes {
		for i := range o.Addresses {
			setWholeBytes(&o.Addresses[i], p.wholeLimit())
		}
	}
	return o
}

// wholeLimit returns the value of wholeBytes, if the plan has that setting. The lower ones are below the size of some messages,
// and the default is above all.
func (p *plan) wholeLimit() int64 {
	return pick(p.random("wholeBytes"), []int64{0, 0, 200 << 10, allWhole})
}

const allWhole = 32 << 20
