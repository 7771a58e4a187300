package guarantees

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A subscription is the receivers that together get each matching message once.
type subscription struct {
	kind    *kind
	source  *source
	colour  string // what its selector asks for; empty without one
	members []*consumer
	key     string // of the address of a named one, once it is known
}

func (s *subscription) wants(t *template) bool {
	if t.kind == replyKind {
		return t.replyTo != nil && t.replyTo.subscription == s
	}
	return t.kind == s.kind && (s.source.only == "" || s.source.only == t.target) && (s.colour == "" || s.colour == t.colour)
}

// A consumer is a worker with the habits that its seed has drawn.
type consumer struct {
	acceptedEarly bool // a plain JMS subscriber, whose publishers do not wait for its outcomes

	*worker
	subscription *subscription
	fallback     bool
	attachedAt   time.Time
	leftAt       time.Time  // when it began to leave
	abrupt       bool       // it left without finishing what it had
	keepsLink    bool       // it left without closing its link
	replaced     bool       // another worker has attached to its exclusive subscription before it had ended
	polls        bool       // it has asked for a queue (mixed_polling_test.go)
	prefetched   []delivery // that it has left after finishing another

	bottleneck *bottleneck
	credit     int // the prefetch while it is not throttled; 0 if it has granted all its credit at once
	throttles  int // counts the changes, so that a timer can tell that it is out of date
	throttled  bool
	slowed     []*period // in which it was throttled
}

// A bottleneck is one of the four ways of being slow.
type bottleneck struct {
	name     string
	throttle func(c *consumer, on bool)
	trickle  func(c *consumer) // takes a little while throttled
}

var (
	slowCredit = &bottleneck{"credit",
		func(c *consumer, on bool) {
			if c.prefetch = c.credit; on {
				c.prefetch = 0
			}
		},
		func(c *consumer) { c.grant(c.link.credit()+1, false) },
	}
	slowWindow = &bottleneck{"session window",
		func(c *consumer, on bool) {
			c.session.throttled = on
			c.session.reopen()
		},
		func(c *consumer) { c.session.widen(2) },
	}
	slowSocket = &bottleneck{"socket",
		func(c *consumer, on bool) {
			c.conn.throttled = on
			c.conn.wake.Broadcast()
		},
		func(c *consumer) {
			c.conn.allowance = 2
			c.conn.wake.Broadcast()
		},
	}
	slowSettlement = &bottleneck{"settlement",
		func(c *consumer, on bool) {
			if c.become(working); on {
				c.become(stopped)
			}
		},
		func(c *consumer) {
			if len(c.pending) > 0 {
				c.finishJob()
			}
		},
	}
)

const (
	refusalKey  = amqp.Symbol("x-opt-why")
	refusalText = "refused by the test"
)

// refusals are the outcomes other than accepted, with fields that must reach the sender.
var refusals = []messaging.DeliveryState{
	messaging.Released,
	messaging.Rejected(amqp.Errorf(amqp.CondNotAllowed, refusalText)),
	messaging.Modified(true, true, mustEncode(encoding.Map{{Key: refusalKey, Value: refusalText}})),
}

func mustEncode(v any) []byte {
	b, err := encoding.AppendAny(nil, v)
	if err != nil {
		panic(err)
	}
	return b
}

func withSelector(text string) func(*messaging.Source) {
	filter := encoding.Described{Descriptor: amqp.Symbol("apache.org:selector-filter:string"), Value: text}
	return func(s *messaging.Source) {
		s.Filter = mustEncode(encoding.Map{{Key: amqp.Symbol("selector"), Value: filter}})
	}
}

// addConsumer attaches a receiver. A plain one has no selector and no bad habits.
func (m *mixed) addConsumer(router *bubble.Router, k *kind, src *source, plain bool) *consumer {
	c := &consumer{fallback: src.fallback, attachedAt: time.Now(), credit: 500, bottleneck: slowSocket}
	at, colour := site{router: router, socketBytes: 64 << 10}, ""
	if !plain {
		c.credit = pick(m.rng, []int{1, 5, 100, 1000})
		c.bottleneck = pick(m.rng, []*bottleneck{slowCredit, slowWindow, slowSocket, slowSettlement})
		if m.grantOnce && c.bottleneck != slowCredit && m.rng.IntN(4) > 0 {
			c.credit = 0
		}
		if m.selectors && src.selectors {
			colour = pick(m.rng, []string{"", "red", "blue"})
		}
		if m.longSelectors && src.selectors && colour == "" && m.rng.IntN(4) > 0 {
			colour = "blue" // one receiver without a selector ends the filtering
		}
	}
	at.settlesSecond = m.secondSettlement && m.rng.IntN(2) == 0
	if c.bottleneck == slowWindow {
		at.window = pick(m.rng, []uint32{1, 8, 100})
	}
	var options []func(*messaging.Source)
	if src.jms {
		options = append(options, asJMSSubscriber)
		at.jms = !src.competing && !m.refusals && len(m.consumers)%2 == 0
		c.acceptedEarly = at.jms
	}
	switch {
	case src.fallback:
		options = append(options, asFallback)
	case src.polled:
		options = append(options, asQueue)
	case src.address == "":
		options = append(options, dynamic)
	case k == linkRouteKind && len(m.consumers)%2 == 1: // each router claims its name, and waits for the broker's detach
		options = append(options, func(s *messaging.Source) { s.ExpiryPolicy = "never" })
	case k == linkRouteKind && len(m.consumers)%4 == 2: // only the broker's router claims its name
		options = append(options, asJMSSubscriber, func(s *messaging.Source) { s.Durable = 2 })
	case colour != "":
		options = append(options, withSelector(m.selectorFor(src, colour)))
	}
	if src.exclusive {
		c.worker = m.workerOn(m.attachExclusive(at), c.credit, 0)
	} else {
		c.worker = m.worker(at, src.address, c.credit, 0, options...)
	}
	if c.credit == 0 {
		c.onChange = func() {
			if c.onChange = c.step; c.open() {
				c.grant(1<<20, false)
			}
		}
	}
	if m.refusals && !plain {
		c.decide = func() messaging.DeliveryState {
			switch n := len(c.received) - len(c.pending); {
			case n%5 == 3:
				return refusals[n%len(refusals)]
			case n%7 == 1 && src.named():
				return tryAgain
			}
			return messaging.Accepted
		}
	}
	c.subscription = m.subscribe(k, src, colour)
	c.subscription.members = append(c.subscription.members, c)
	m.consumers = append(m.consumers, c)
	m.consumerOf[c.worker] = c
	m.logf("%s receives from %q: prefetch %d, selector %q, fallback %v, JMS %v", c.name, src.address, c.credit, colour, c.fallback, src.jms)
	return c
}

// subscribe returns the subscription that a new receiver belongs to.
func (m *mixed) subscribe(k *kind, src *source, colour string) *subscription {
	for _, s := range m.subscriptions {
		if src.competing && s.source.competing && s.source.address == src.address && s.colour == colour {
			return s
		}
	}
	m.subscriptions = append(m.subscriptions, &subscription{kind: k, source: src, colour: colour})
	return m.subscriptions[len(m.subscriptions)-1]
}

// stays reports whether the consumer is there and has not begun to leave.
func (c *consumer) stays() bool { return c.leftAt.IsZero() && !c.ended && !c.conn.closing }

// vanished reports whether the consumer may have taken messages with it since a time.
func (c *consumer) vanished(since time.Time) bool {
	return c.ended && (c.abrupt || c.expelled || c.leftAt.IsZero()) && !c.endedAt.Before(since.Add(-10*time.Second))
}

// slowBetween reports whether the consumer was throttled at some time of a span.
func (c *consumer) slowBetween(begin, end time.Time) bool {
	return slices.ContainsFunc(c.slowed, func(p *period) bool { return p.overlaps(begin, end) })
}

// throttle slows the consumer down until resume. With an interval of 0 it stops.
func (c *consumer) throttle(interval time.Duration) {
	c.throttles++
	if !c.throttled {
		c.slowed = append(c.slowed, &period{begin: time.Now()})
	}
	c.throttled = true
	c.bottleneck.throttle(c, true)
	var trickle func()
	current := c.throttles
	trickle = func() {
		if c.throttles == current && c.open() {
			c.bottleneck.trickle(c)
			c.run.after(interval, trickle)
		}
	}
	if interval > 0 {
		c.run.after(interval, trickle)
	}
}

func (c *consumer) resume() {
	c.throttles++
	if c.throttled {
		c.throttled, c.slowed[len(c.slowed)-1].end = false, time.Now()
		c.bottleneck.throttle(c, false)
		c.step()
	}
}

// anyConsumer returns one that is attached and stays, or nil.
func (m *mixed) anyConsumer(suits func(*consumer) bool) *consumer {
	list := slices.DeleteFunc(slices.Clone(m.consumers), func(c *consumer) bool { return !c.stays() || !c.attached || !suits(c) })
	if len(list) == 0 {
		return nil
	}
	return pick(m.rng, list)
}

func every(*consumer) bool { return true }

func (m *mixed) consumerJoins() {
	if len(m.live) == 0 {
		return
	}
	k := pick(m.rng, m.kinds)
	if k == wildcardKind && m.anyConsumer(func(c *consumer) bool { return c.subscription.kind == k }) != nil && m.rng.IntN(4) > 0 {
		return // a sole receiver has a path of its own
	}
	src := &k.sources[m.rng.IntN(len(k.sources))]
	if last := &k.sources[len(k.sources)-1]; last.fallback && m.rng.IntN(4) > 0 {
		if m.everHad(k, every) {
			return // a fallback gets messages only while there is nobody else
		}
		src = last
	}
	m.addConsumer(pick(m.rng, m.live), k, src, false)
}

func (m *mixed) consumerSlowsDown() {
	c := m.anyConsumer(every)
	if c == nil {
		return
	}
	interval := pick(m.rng, []time.Duration{0, 0, 10, 100}) * time.Millisecond
	duration := pick(m.rng, []time.Duration{300, 1500, 4000, 0}) * time.Millisecond
	m.logf("%s is slow in its %s: every %v, for %v", c.name, c.bottleneck.name, interval, duration)
	c.throttle(interval)
	if duration > 0 {
		m.resumeAfter(duration, c)
	}
}

// resumeAfter ends the present throttling of c, but not a later one.
func (m *mixed) resumeAfter(d time.Duration, c *consumer) {
	current := c.throttles
	m.after(d, func() {
		if c.throttles == current {
			c.resume()
		}
	})
}

// consumerLeaves has one drain and finish its work, or just close its link.
func (m *mixed) consumerLeaves() {
	c := m.anyConsumer(every)
	if c == nil {
		return
	}
	c.leftAt, c.abrupt = time.Now(), m.rng.IntN(2) == 0
	if c.abrupt {
		m.logf("%s closes", c.name)
		c.close()
	} else {
		m.logf("%s drains and leaves", c.name)
		c.become(leaving)
	}
	c.resume()
}

// consumerIsReplaced has one fall behind, and close when others have joined its router.
func (m *mixed) consumerIsReplaced() {
	c := m.anyConsumer(func(c *consumer) bool { return slices.Contains(m.live, c.conn.router) })
	if c == nil {
		return
	}
	k := c.subscription.kind
	m.logf("%s stops in its %s", c.name, c.bottleneck.name)
	c.throttle(0)
	if to := m.drawTarget(k); to != nil {
		m.sendBatch(m.addProducer(pick(m.rng, m.live), to, nil))
	}
	m.sleep(m.upTo(m.propagation()))
	src := &k.sources[m.rng.IntN(len(k.sources))]
	for range 1 + m.rng.IntN(2) {
		m.addConsumer(c.conn.router, k, src, false)
	}
	m.sleep(m.upTo(m.propagation()))
	m.logf("%s closes", c.name)
	c.leftAt, c.abrupt = time.Now(), true
	c.close()
	c.resume()
}

func (m *mixed) consumerDies() {
	if c := m.anyConsumer(every); c != nil {
		m.logf("%s is killed", c.name)
		c.leftAt, c.abrupt, c.keepsLink = time.Now(), true, true
		m.kill(c.conn)
	}
}
