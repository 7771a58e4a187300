package guarantees

import (
	"slices"
	"time"

	"sluice/amqp/messaging"
)

// consumerPolls has a queue consumer attach a few times. Each time it finishes one message at most, and closes.
func (m *mixed) consumerPolls() {
	k := pick(m.rng, m.kinds)
	if len(m.live) == 0 || !k.sources[0].competing || k.sources[0].jms {
		return
	}
	router, src := pick(m.rng, m.live), k.sources[0]
	src.polled = true
	for range 1 + m.rng.IntN(3) {
		c := m.addConsumer(router, k, &src, true)
		c.polls, c.bottleneck = true, slowSettlement
		m.sleep(tick)
		c.throttle(0)
		m.producerSends()
		m.sleep(m.upTo(m.propagation()))
		if c.open() && len(c.pending) > 0 {
			c.finishJob()
			c.prefetched = slices.Clone(c.pending)
		}
		m.logf("%s ends its poll", c.name)
		c.leftAt, c.abrupt = time.Now(), true
		c.close()
		c.resume()
	}
}

// checkPolls finds messages that have failed although a polling consumer has only prefetched them.
func (m *mixed) checkPolls() {
	for _, c := range m.consumers {
		for _, d := range c.prefetched {
			onlyPrefetched := len(d.receivers) == 1 && len(d.verdicts) == 0 && !c.expelled
			if onlyPrefetched && d.outcome == messaging.StateModified && !m.endangered(d.message) && !m.lostOther(c, d.message) {
				m.violation("prefetched message failed", "%s", m.describe(d.message))
			}
		}
	}
}

// lostOther reports whether another receiver than c may have gone with a message that it has not read.
func (m *mixed) lostOther(c *consumer, msg *message) bool {
	return m.everHad(msg.kind, func(o *consumer) bool { return o != c && o.vanished(msg.sentAt) })
}
