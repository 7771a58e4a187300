package forward

import (
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/links/settle"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/base/lock"
	"sluice/router/forward/lasting"
)

// A router is isolated from its start until other routers have listed the named subscriptions. It cannot know which topics have such
// subscriptions. If it held the publishers of all topics, a site that starts without its network would stop serving its own clients.
// So it publishes each message to the subscriptions that it knows, and keeps a links.Reserve. When it learns of a subscription that is
// older than its knowledge, it makes the jobs that the subscription has missed.
//
// The publisher's outcome is withheld meanwhile if a durable subscription is likely to exist (Recollection). All other messages are
// accepted, and kept as those of a loose subscription are. A message that is streamed, or for which there is no room, cannot be kept. If
// a subscription turns out to have missed it, it is counted, and is rejected if its outcome is withheld. That loss is never
// certain: routers do not exchange the age of a subscription. topic_catch_up.go makes the jobs.

const (
	// maxIsolationBytes bounds the memory of the list of topics. Each takes its name and isolationTopicBytes.
	maxIsolationBytes   = 1 << 20
	isolationTopicBytes = 128

	// The copies of the accepted messages take at most maxReserveBytes, and one part in reserveDivisor of the router's memory. The
	// withheld messages have as much again.
	maxReserveBytes = 16 << 20
	reserveDivisor  = 32
	pointerBytes    = 8
)

var notKeptOutcome = messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded,
	"the router had not learnt of a subscription to this topic after its start, and could not keep the message for it; "+
		"other subscribers may have received it"))

// A Recollection is what a router knows of the durable subscriptions that existed before its start.
type Recollection struct {
	// Known is false if the router has no directory, or has never reached the mesh. It then has to assume that each durable message has
	// such a subscription.
	Known   bool
	Durable []subscription.Spec
}

// An isolation has what an isolated router has published. Its lock may be taken under that of an address.
type isolation struct {
	before Recollection // constant
	inMesh bool         // constant; see BeginIsolation
	turn   publishingTurn

	mu      lock.Mutex[isolation] // guards the fields below
	ended   bool                  // only the last jobs remain to be made
	expects bool                  // another router may connect at any moment, and know newer subscriptions than before does

	topics     map[string]*isolatedTopic
	topicBytes int
	unlisted   uint64 // messages of the topics for which there was no room

	kept                         []keptEvent // in the order of publication
	pruneAt                      int         // the length of kept at which to look for needless events
	acceptedBytes, withheldBytes int64

	older  []*subscriber // the subscriptions that are older than the router's knowledge of them; an element is nil once that has ended
	served int           // how many of them have been offered the kept events
	isDue  bool          // servePosted has been posted
}

// An isolatedTopic is a topic to which an isolated router has published.
type isolatedTopic struct {
	name       string
	implicit   bool
	lasts      bool // its subscriptions outlive their workers
	remembered bool // a subscription of the Recollection matches it

	missed    uint64 // messages without a copy
	delegated uint64 // messages whose jobs an edge router has made, for the subscriptions that it knows
}

// BeginIsolation is called when a router that expects other routers starts. The argument inMesh says that this router is an interior
// router, and expects other interior routers.
func (t *Topics) BeginIsolation(before Recollection, inMesh bool) {
	t.isolation.Store(&isolation{before: before, inMesh: inMesh, expects: true, topics: make(map[string]*isolatedTopic)})
}

// EndIsolation is called when the router has learnt the named subscriptions, or expects no other router any more. It takes effect when
// the last jobs have been made.
func (t *Topics) EndIsolation() {
	x := t.isolated()
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ended = true
	x.serveLater(t)
}

// IsIsolated reports whether the router may lack named subscriptions because of its start.
func (t *Topics) IsIsolated() bool { return t.isolated() != nil }

// SetExpecting says whether another router may connect at any moment. When that ends, a router with a Recollection relies on it, and
// answers the publishers of the other topics.
func (t *Topics) SetExpecting(expects bool) {
	x := t.isolated()
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	wasExpecting := x.expects
	x.expects = expects
	if expects || !wasExpecting || !x.before.Known {
		return
	}
	for i := range x.kept {
		if e := &x.kept[i]; e.Withholds() && !e.topic.remembered {
			e.Answer(settle.Unmatched)
		}
	}
}

// isolated returns nil unless the router is isolated. The receiver t may be nil.
func (t *Topics) isolated() *isolation {
	if t == nil {
		return nil
	}
	return t.isolation.Load()
}

// describe returns a new isolatedTopic. The caller holds no lock of an address.
func (x *isolation) describe(t *Topics, name string) *isolatedTopic {
	topic := &isolatedTopic{name: strings.Clone(name), lasts: true}
	if t.Treatment != nil {
		treatment := t.Treatment(topicAddress(name))
		topic.implicit, topic.lasts = !treatment.Topic, treatment.KeepSeconds > 0
	}
	topic.remembered = slices.ContainsFunc(x.before.Durable, func(s subscription.Spec) bool {
		return topic.feeds(&s) && !t.Roster.Known(s.Name()).Has(lasting.Exists)
	})
	return topic
}

// feeds reports whether the subscription gets the messages of the topic.
func (topic *isolatedTopic) feeds(s *subscription.Spec) bool {
	if topic.implicit && (!s.Implicit || subscription.IsPattern(s.Address)) {
		return false
	}
	return s.Matches(topic.name)
}

// lockTopic takes the lock, and returns the record of a topic. The result listed is false if the list has no room for it.
func (x *isolation) lockTopic(t *Topics, name string) (topic *isolatedTopic, listed bool) {
	x.mu.Lock()
	if topic = x.topics[name]; topic != nil {
		return topic, true
	}
	x.mu.Unlock()
	topic = x.describe(t, name)
	x.mu.Lock()
	if other := x.topics[name]; other != nil {
		return other, true
	}
	cost := len(name) + isolationTopicBytes
	if x.topicBytes+cost > maxIsolationBytes {
		return topic, false
	}
	x.topicBytes += cost
	x.topics[topic.name] = topic
	return topic, true
}

// withholds reports whether the outcome of d has to wait until the router knows the subscriptions.
func (x *isolation) withholds(topic *isolatedTopic, d *links.Delivery) bool {
	isUnsure := x.expects || !x.before.Known
	return !d.Settled() && !d.Presettled() && (topic.remembered || (d.Durable() && topic.lasts && isUnsure))
}

// keep makes the Reserve of a single message that goes to the subscriptions in to, and returns the delivery that takes its place. It first
// makes the jobs that are due, so that the message cannot overtake them. The caller holds no lock of an address.
func (x *isolation) keep(t *Topics, name string, d *links.Delivery, to []*subscriber, by *transport.Conn) *links.Delivery {
	x.turn.mu.Lock()
	defer x.turn.mu.Unlock()
	var made catchUp
	defer made.enqueue(by)
	topic, listed := x.lockTopic(t, name)
	defer x.mu.Unlock()
	x.serve(&made)
	if x.ended {
		return d
	}
	e := keptEvent{conn: d.From().Conn(), topic: topic, isWithheld: x.withholds(topic, d), got: x.share(to)}
	if size := d.ReserveBytes() + int64(len(name)+len(e.got)*pointerBytes); x.hasRoom(d, e.isWithheld, size) {
		e.bytes = size
		*x.budget(e.isWithheld) += size
	}
	if e.bytes > 0 || e.isWithheld {
		d, e.Reserve = d.Reserve(e.bytes > 0, e.isWithheld, by)
	}
	for _, s := range x.older { // the message may have been matched before the router had learnt of s
		if s != nil && topic.feeds(&s.spec) && (e.HasCopy() || s.filter.Load() == nil) { // more likely, a filter has refused it
			made.offer(&e, s)
		}
	}
	if e.IsNeeded() {
		x.add(e)
	}
	switch {
	case e.HasCopy():
	case listed:
		topic.missed++
	default:
		x.unlisted++
	}
	return d
}

func (x *isolation) budget(isWithheld bool) *int64 {
	if isWithheld {
		return &x.withheldBytes
	}
	return &x.acceptedBytes
}

// hasRoom reports whether a copy of d with this size can be kept.
func (x *isolation) hasRoom(d *links.Delivery, isWithheld bool, size int64) bool {
	room, memory := int64(maxReserveBytes), d.Holder().Pool()
	if limit := memory.Limit(); limit != 0 {
		room = min(room, limit/reserveDivisor)
	}
	return *x.budget(isWithheld)+size <= room && d.CanCopy() && !memory.Short()
}

// noteDelegated counts n messages whose jobs an edge router has made.
func (x *isolation) noteDelegated(t *Topics, name string, n int) {
	topic, _ := x.lockTopic(t, name)
	defer x.mu.Unlock()
	topic.delegated += uint64(n)
}

// keepIfIsolated keeps d, which is being published at a to the subscriptions in to, unless another router makes its jobs. It returns the delivery that takes its
// place. While the router is isolated, publishMatched passes single messages.
func (p *batchRouter) keepIfIsolated(a *Address, d *links.Delivery, to []*subscriber) *links.Delivery {
	t := p.topicsOf(a)
	switch x := t.isolated(); {
	case x == nil, d.FromInterior(), p.goesUp && !p.makesJobs:
	case a.IsUpstreamFeed(), provenanceOf(d).jobsMade:
		x.noteDelegated(t, p.name, d.Len())
	default:
		return x.keep(t, p.name, d, to, p.r.Conn())
	}
	return d
}

// dropUnwanted drops the messages of d, which a JMS publisher has sent to a topic without any known subscription. It calls drop with
// each delivery that remains of them. The name of the topic is empty if the messages have it. The receiver t may be nil.
func (t *Topics) dropUnwanted(topic string, d *links.Delivery, by *transport.Conn, drop func(*links.Delivery)) {
	x := t.isolated()
	if x == nil {
		drop(d)
		return
	}
	if topic == "" {
		topic = address.Trim(string(d.To()))
	}
	eachMessage(d, by, func(one *links.Delivery) {
		if one.ClaimsTopic() {
			one.DropTopicClaim()
		}
		drop(x.keep(t, topic, one, nil, by))
	})
}

// dropUnwanted is Topics.dropUnwanted for a message at an address, which may be one for an edge router's anonymous messages.
func (a *Address) dropUnwanted(d *links.Delivery, by *transport.Conn) {
	drop := func(d *links.Delivery) { a.dropUnmatched(d, by) }
	switch active := a.hooks().Active; {
	case active == nil, a.implicit() != nil, a.subscriber() != nil: // the message has been published
		drop(d)
	case a.class() == address.Mobile:
		active.Topics.dropUnwanted(a.name(), d, by, drop)
	default:
		active.Topics.dropUnwanted("", d, by, drop)
	}
}

// InIsolation reports whether the last message was lost because the router did not know the subscription yet.
func (l Loss) InIsolation() bool { return l.Cause == string(lossIsolated) }
