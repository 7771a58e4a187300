package guarantees

import (
	"slices"
	"time"

	"sluice/buffers"
)

// memoryBound is the formula of deploy/guide/flow-control.md for all routers together. It leaves out
// what the run cannot use, such as the session windows of receivers.
func (m *mixed) memoryBound() (bytes int64) {
	o := m.options("")
	l, pool := o.Limits, poolUsed()
	const connection = 512 << 10
	for _, c := range m.conns {
		senders := int64(0)
		for _, link := range c.links {
			if link.sending {
				senders++
				bytes += l.LinkBytes + l.UnboundBytes
			} else {
				bytes += l.OutgoingHigh + maxFrame
			}
		}
		if bytes += connection; senders > 0 {
			bytes += int64(l.SessionBytes)
		}
		if senders > 1 {
			bytes += 32 << 20
		}
	}
	neighbours := int64(2 * len(m.cables))
	bytes += (neighbours + int64(len(m.routers))) * connection // a router has one to its own services
	addresses := map[*source]bool{}
	for _, s := range m.subscriptions {
		switch {
		case s.source.competing:
			bytes += neighbours * 3 << 20
		case s.kind == replyKind:
			bytes += 1<<20 + neighbours*3<<20
		case !addresses[s.source]:
			bytes += neighbours * 10 << 20
		}
		addresses[s.source] = true
	}
	if slices.Contains(m.kinds, replyKind) && slices.ContainsFunc(m.cables, func(c *cable) bool { return isEdge(c.from) }) {
		bytes += 2 * 64 << 20 // replies that await an outcome, at both ends of an uplink
	}
	return bytes + pool
}

func (m *mixed) checkMemory() {
	if used, bound := buffers.InUse()-m.baseMemory, m.memoryBound(); used > bound {
		m.violation("memory", "%d KiB of buffers, bound %d KiB\n%s", used>>10, bound>>10, m.routerStatus())
	}
}

// floodRouters offers more than the bound to receivers that do not read. The other traffic of a
// run is too small to reach it.
func (m *mixed) floodRouters() {
	k := pick(m.rng, m.kinds)
	to := m.drawTarget(k)
	if to == nil || k.settler == byBroker || !m.hasReceiver(&template{traits: *to}) {
		return
	}
	var deaf []*consumer
	for _, c := range m.consumers {
		if c.subscription.kind == k {
			deaf = append(deaf, c)
			c.resume()
			slowSocket.throttle(c, true)
		}
	}
	router := pick(m.rng, m.live)
	if k == exchangeKind && deferred(checkRemoteExchange) {
		router = m.live[0]
	}
	p, size := m.addProducer(router, to, nil), pick(m.rng, []int{15_000, 100_000, 1 << 20})
	if size > 120<<10 && !m.mayStream(p, k) {
		size = 100_000
	}
	m.logf("%s floods with messages of %d bytes", p.name, size)
	p.send(int(m.memoryBound()+32<<20)/size, *to, size)
	for before := -1; before != p.sent; m.checkMemory() {
		before = p.sent
		m.sleep(time.Second + m.propagation())
	}
	if len(p.backlog) == 0 {
		m.violation("backpressure", "%s sent %d MiB to receivers that do not read", p.name, p.queued>>20)
	}
	p.backlog = nil
	for _, c := range deaf {
		slowSocket.throttle(c, false)
	}
}
