package guarantees

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// traits are what decides where a message goes, and when.
type traits struct {
	kind     *kind
	target   string
	replyTo  *consumer // whose dynamic address the target is
	colour   string    // an application property
	costly   bool      // it has the property that costlyClause searches
	priority uint8
	ttl      time.Duration

	durable, firstAcquirer bool
	toJMSTopic             bool // it has the annotation by which a JMS client says so
	messageID, group       string
	expiry                 int64 // the absolute-expiry-time, or 0 for none
}

// template encodes a message with these traits.
func (t traits) template(bodyBytes int, anonymous bool) *template {
	sections := &messaging.Message{
		Properties:            &messaging.Properties{Subject: "subject", To: t.target, HasTo: anonymous, GroupID: t.group},
		ApplicationProperties: encoding.Map{{Key: "colour", Value: t.colour}},
	}
	if t.costly {
		sections.ApplicationProperties = append(sections.ApplicationProperties, costlyProperty...)
	}
	sections.Properties.AbsoluteExpiryTime, sections.Properties.HasAbsoluteExpiryTime = t.expiry, t.expiry != 0
	if t.messageID != "" {
		sections.Properties.MessageID = t.messageID
	}
	if t.priority != 0 || t.ttl != 0 || t.durable || t.firstAcquirer {
		sections.Header = &messaging.Header{Priority: t.priority, HasPriority: t.priority != 0, TTL: uint32(t.ttl.Milliseconds()), HasTTL: t.ttl != 0}
		sections.Header.Durable, sections.Header.FirstAcquirer = t.durable, t.firstAcquirer
	}
	template := newTemplate(sections, bodyBytes)
	if plain := template; t.toJMSTopic {
		sections.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-jms-dest"), Value: int8(1)}}
		template = newTemplate(sections, bodyBytes)
		template.bare += template.length() - plain.length()
	}
	template.traits = t
	return template
}

// streamed reports whether routers may forward the message before it is complete.
func (t *template) streamed() bool { return t.length() > int(defaultLimits.UnboundBytes)-1024 }

// A producer is a sender with the habits that its seed has drawn.
type producer struct {
	*sender
	to         *traits // nil for an anonymous sender
	attachedAt time.Time
	queued     int // bytes that it has been given to send
	small      int // messages of those that fill little of a frame
	afterSmall int // bytes of larger ones that follow many of them
}

// isolated reports whether only the receivers of its own address can hold the producer back.
func (p *producer) isolated() bool { return p.to != nil && len(p.conn.links) == 1 }

// killed reports whether its connection broke, with whatever had not reached the router.
func (p *producer) killed() bool { return p.ended && !p.autoClose }

// drawTarget returns nil if the kind has no address now.
func (m *mixed) drawTarget(k *kind) *traits {
	if k != replyKind {
		return &traits{kind: k, target: pick(m.rng, k.targets)}
	}
	c := m.anyConsumer(func(c *consumer) bool { return c.subscription.kind == k && c.source != nil })
	if c == nil {
		return nil
	}
	return &traits{kind: k, target: c.source.Address, replyTo: c}
}

// addProducer attaches a sender, on the session of another one unless that is nil.
func (m *mixed) addProducer(router *bubble.Router, to *traits, beside *producer) *producer {
	p, address := &producer{to: to, attachedAt: time.Now()}, ""
	if to != nil {
		address = to.target
	}
	switch {
	case beside == nil && m.offByOne && len(m.senders)%3 == 0:
		a := amqptest.Sending(fmt.Sprintf("sender%d@%s", len(m.senders), router.ID), 0, m.target(address))
		a.InitialDeliveryCount = offByOne
		p.sender = m.senderOn(m.attach(site{router: router}, a))
	case beside == nil:
		p.sender = m.sender(site{router: router}, address)
	default:
		name := fmt.Sprintf("sender%d@%s", len(m.senders), beside.name)
		p.sender = m.senderOn(beside.session.attach(amqptest.Sending(name, uint32(len(beside.conn.links)), address)))
	}
	p.presettled = m.presettled && m.rng.IntN(2) == 0
	m.producers = append(m.producers, p)
	m.producerOf[p.sender] = p
	m.logf("%s sends to %q: pre-settled %v", p.name, address, p.presettled)
	return p
}

func (m *mixed) anyProducer() *producer {
	list := slices.DeleteFunc(slices.Clone(m.producers), func(p *producer) bool { return p.ended || p.autoClose || p.stallAt > 0 })
	if len(list) == 0 {
		return nil
	}
	return pick(m.rng, list)
}

// newProducer draws a producer. It returns nil if there can be none now.
func (m *mixed) newProducer(beside *producer) *producer {
	if len(m.live) == 0 {
		return nil
	}
	k := pick(m.rng, m.kinds)
	if m.anonymous && m.rng.IntN(2) == 0 {
		return m.addProducer(pick(m.rng, m.live), nil, beside)
	}
	if to := m.drawTarget(k); to != nil {
		return m.addProducer(pick(m.rng, m.live), to, beside)
	}
	return nil
}

func (m *mixed) producerJoins() {
	var beside *producer
	if m.sharedSessions && m.rng.IntN(2) == 0 {
		beside = m.anyProducer()
	}
	m.newProducer(beside)
}

func (m *mixed) send(p *producer, n int, t traits, bodyBytes int) {
	template := t.template(bodyBytes, p.to == nil)
	if bodyBytes < maxFrame/4 {
		p.small += n
	} else if p.small >= 20 {
		p.afterSmall += n * template.length()
	}
	p.queued += n * template.length()
	p.enqueue(n, template)
}

// sendBatch gives a producer some series of like messages, as far as the run's budget goes.
func (m *mixed) sendBatch(p *producer) {
	if m.interleaving && p.to == nil {
		m.sendInterleaved(p)
	}
	for range 1 + m.rng.IntN(3) {
		to := p.to
		if k := pick(m.rng, m.kinds); to == nil {
			to = m.drawTarget(k)
		}
		if to == nil {
			continue
		}
		t, size := *to, pick(m.rng, m.sizes)
		t.colour = pick(m.rng, []string{"red", "red", "blue"})
		t.costly = m.costlySelectors && m.rng.IntN(3) > 0
		if m.priorities {
			t.priority = pick(m.rng, []uint8{0, 0, 1, 9})
		}
		if m.ttl && m.rng.IntN(2) == 0 {
			t.ttl = time.Millisecond + m.upTo(500*time.Millisecond)
		}
		cost := size + messageCost
		n := min(pick(m.rng, []int{1, 3, 20, 80, 300}), max(batchBudget/cost, 1), m.budget/cost)
		if n > 0 {
			m.budget -= n * cost
			m.logf("%s sends %d of %d bytes to %s: %s, priority %d, ttl %v", p.name, n, size, t.target, t.colour, t.priority, t.ttl)
			m.send(p, n, t, size)
		}
	}
}

// sendInterleaved has an anonymous producer change the address with each small message. Its router merges them into runs.
func (m *mixed) sendInterleaved(p *producer) {
	const count, size = 24, 100
	if m.budget < count*(size+messageCost) {
		return
	}
	m.budget -= count * (size + messageCost)
	m.logf("%s sends up to %d of %d bytes, each to any address", p.name, count, size)
	for range count {
		if t := m.drawTarget(pick(m.rng, m.kinds)); t != nil {
			t.colour = pick(m.rng, []string{"red", "blue"})
			m.send(p, 1, *t, size)
		}
	}
}

func (m *mixed) producerSends() {
	p := m.anyProducer()
	if p == nil {
		p = m.newProducer(nil)
	}
	if p != nil {
		m.sendBatch(p)
	}
}

func (m *mixed) producerSendsAndCloses() {
	if p := m.newProducer(nil); p != nil {
		p.autoClose = true
		m.sendBatch(p)
	}
}

// visitorsPass has many producers send to one address and close, one after the other.
func (m *mixed) visitorsPass() {
	to := m.drawTarget(pick(m.rng, m.kinds))
	if m.visits++; m.visits > 2 || to == nil || len(m.live) == 0 {
		return
	}
	router, series := pick(m.rng, m.live), pick(m.rng, []struct{ n, size int }{{40, 100}, {8, 15_000}})
	for range 14 {
		m.addVisitor(router, to, series.n, series.size)
		m.sleep(pick(m.rng, []time.Duration{0, tick}))
	}
}

// addVisitor attaches a producer, anonymous or not, that closes after its last message.
func (m *mixed) addVisitor(router *bubble.Router, to *traits, n, size int) *producer {
	target, t := to, *to
	if m.rng.IntN(2) == 0 {
		target = nil
	}
	p := m.addProducer(router, target, nil)
	p.autoClose, t.colour = true, "red"
	m.logf("%s sends %d of %d bytes to %s, and closes", p.name, n, size, t.target)
	m.send(p, n, t, size)
	return p
}

// producerDies kills one, often in the middle of a message.
func (m *mixed) producerDies() {
	if p := m.anyProducer(); p != nil {
		p.stallAt = pick(m.rng, []int{1, 20_000, 140 << 10})
		m.sendBatch(p)
		d := m.upTo(time.Second)
		m.logf("%s stops at byte %d of a message, and is killed in %v", p.name, p.stallAt, d)
		m.after(d, func() { m.kill(p.conn) })
	}
}

// producerAborts has one give up a message in the middle, and go on with others.
func (m *mixed) producerAborts() {
	p := m.anyProducer()
	if p == nil {
		return
	}
	if to := cmp.Or(p.to, m.drawTarget(pick(m.rng, m.kinds))); to != nil {
		t := *to
		t.colour, p.abortAt = "red", pick(m.rng, []int{1, 20_000, 200 << 10})
		m.logf("%s aborts a message to %s at byte %d", p.name, t.target, p.abortAt)
		m.send(p, 1, t, p.abortAt+2*maxFrame)
		m.sendBatch(p)
	}
}

// burstAndClose has producers spend their credit at once, above a tight high mark, and close without looking at outcomes.
func (m *mixed) burstAndClose() {
	m.whileDeaf(func(to *traits) {
		router, t := pick(m.rng, m.live), *to
		t.colour = "red"
		var producers []*producer
		for range 10 {
			producers = append(producers, m.addProducer(router, pick(m.rng, []*traits{to, nil}), nil))
		}
		m.sleep(m.propagation())
		for _, p := range producers {
			p.autoClose = true
			m.send(p, 15, t, 15_000)
		}
		m.sleep(m.propagation())
	})
}

// startCrowd fills the windows between all routers at the same moment.
func (m *mixed) startCrowd() {
	k := m.kinds[0]
	for _, router := range m.live {
		m.addConsumer(router, k, &k.sources[0], true)
	}
	m.sleep(m.propagation())
	var crowd []*producer
	for _, router := range m.live {
		for range 5 {
			if to := m.drawTarget(k); to != nil {
				crowd = append(crowd, m.addProducer(router, to, nil))
			}
		}
	}
	m.sleep(m.propagation())
	for _, p := range crowd {
		m.send(p, int(defaultLimits.LinkCapacity), *p.to, 10)
	}
	m.budget /= 4
}

// subscribeToFiles gives each source of the first kind one or two receivers.
func (m *mixed) subscribeToFiles() {
	k := m.kinds[0]
	for i := range k.sources {
		for range 1 + m.rng.IntN(2) {
			m.addConsumer(pick(m.rng, m.live), k, &k.sources[i], true)
		}
	}
}

// filesCross has several producers begin large messages at the same moment, with sizes around what a
// router gathers.
func (m *mixed) filesCross() {
	if m.crossings++; m.crossings > 3 || len(m.live) == 0 {
		return
	}
	var producers []*producer
	for range 2 + m.rng.IntN(3) {
		if to := m.drawTarget(m.kinds[0]); to != nil {
			producers = append(producers, m.addProducer(pick(m.rng, m.live), to, nil))
		}
	}
	m.sleep(m.propagation())
	limits := m.options("").Limits
	gathered := int(limits.LinkBytes + limits.UnboundBytes)
	for _, p := range producers {
		t := *p.to
		if t.colour = "red"; m.priorities {
			t.priority = pick(m.rng, []uint8{0, 1, 9})
		}
		for range 1 + m.rng.IntN(2) {
			size := pick(m.rng, []int{100, gathered - 20_000, gathered + 20_000, 2 * gathered, 2 * gathered, 3 << 20})
			m.logf("%s sends a file of %d bytes to %s, priority %d", p.name, size, t.target, t.priority)
			m.send(p, 1, t, size)
		}
	}
	m.after(m.rtt, m.workerPauses)
}
