package forward

import (
	"strings"
	"sync"
	"sync/atomic"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/subscription"
)

// A router is isolated from its start until another router has listed the named subscriptions. It cannot know which topics have such
// subscriptions. If it held the publishers of all topics, a site that starts without its network would stop serving its own clients.
// So it publishes, and counts the messages of each topic. A subscription that it then learns of may have lost those that match.
//
// That loss is never certain: routers do not exchange the age of a subscription, and an edge router may have made its jobs.

const (
	// maxIsolationBytes bounds the memory of the counts. Each topic takes its name and isolationTopicBytes.
	maxIsolationBytes   = 1 << 20
	isolationTopicBytes = 128
)

// An isolation counts the messages that an isolated router has published. It is safe for concurrent use.
type isolation struct {
	topics   sync.Map      // the name of a topic -> *atomic.Uint64
	bytes    atomic.Int64  // charged for topics
	unlisted atomic.Uint64 // messages of the topics for which there was no room
}

// BeginIsolation is called when a router that expects neighbours starts.
func (t *Topics) BeginIsolation() { t.isolation.Store(new(isolation)) }

// EndIsolation is called when the router has learnt the named subscriptions, or expects no neighbour any more. It takes no lock.
func (t *Topics) EndIsolation() { t.isolation.Store(nil) }

// isolated returns nil unless the router is isolated. The receiver t may be nil.
func (t *Topics) isolated() *isolation {
	if t == nil {
		return nil
	}
	return t.isolation.Load()
}

// add counts n messages of a topic.
func (x *isolation) add(topic string, n int) {
	count, listed := x.topics.Load(topic)
	if !listed {
		cost := int64(len(topic) + isolationTopicBytes)
		if x.bytes.Load()+cost > maxIsolationBytes {
			x.unlisted.Add(uint64(n))
			return
		}
		x.bytes.Add(cost)
		count, _ = x.topics.LoadOrStore(strings.Clone(topic), new(atomic.Uint64))
	}
	count.(*atomic.Uint64).Add(uint64(n))
}

// matching returns the number of counted messages whose topics s matches.
func (x *isolation) matching(s *subscription.Spec) (n uint64) {
	for topic, count := range x.topics.Range {
		if s.Matches(topic.(string)) {
			n += count.(*atomic.Uint64).Load()
		}
	}
	return n
}

// countIfIsolated counts the messages of d, which are being published at a, unless another router makes their jobs.
func (p *publication) countIfIsolated(a *Address, d *links.Delivery) {
	t := p.topicsOf(a) // nil for an upstream subscription, whose jobs are copies of a message
	if x := t.isolated(); x != nil && !d.FromInterior() && (!p.goesUp || p.makesJobs) {
		x.add(p.name, d.Len())
	}
}

// countUnwanted counts the messages of d, which a JMS publisher has sent to a topic without any known subscription. The name of
// the topic is empty if the messages have it. The receiver t may be nil.
func (t *Topics) countUnwanted(topic string, d *links.Delivery) {
	x := t.isolated()
	if x == nil {
		return
	}
	if topic == "" {
		topic = address.Trim(string(d.To()))
	}
	x.add(topic, d.Len())
}

// countUnwanted is Topics.countUnwanted for a message at an address, which may be one for an edge router's anonymous messages.
func (a *Address) countUnwanted(d *links.Delivery) {
	active := a.hooks().Active
	switch {
	case active == nil, a.implicit() != nil: // an implicit topic has published the message
	case a.class() == address.Mobile:
		active.Topics.countUnwanted(a.name(), d)
	default:
		active.Topics.countUnwanted("", d)
	}
}

// countMissedInIsolation counts the possible losses of a named subscription that the router has just learnt of.
func (a lockedAddress) countMissedInIsolation() {
	x := a.topic.isolated()
	if x == nil || !a.named().life.IsForeign(a.lifeFacts()) {
		return
	}
	a.countUnevaluated(int(x.matching(&a.subscriber().spec)+x.unlisted.Load()), lossIsolated)
}

// InIsolation reports whether the last message was lost because the router did not know the subscription yet.
func (l Loss) InIsolation() bool { return l.Cause == string(lossIsolated) }
