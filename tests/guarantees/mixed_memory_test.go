package guarantees

import (
	"cmp"
	"slices"
	"time"

	"sluice/buffers"
	"sluice/router/control/live"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
)

// memoryBound is what the three stages may hold at all routers together. It leaves out
// what the run cannot use, such as the session windows of receivers.
func (m *mixed) memoryBound() (bytes int64) {
	o := m.options("")
	l, pool := o.Limits, m.poolUsed()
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
	for _, p := range m.producers {
		bytes += int64(min(p.afterSmall, 2048*maxFrame)) // a session window that was sized for small frames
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
	return bytes + pool
}

// smallMemory leaves an embedded router about what the smallest supported memoryLimit, 64 MB, leaves a process.
const smallMemory = 56 << 20

func (m *mixed) checkMemory() {
	for _, r := range m.live {
		if used := r.Memory().InUse(); m.memoryLimit && used > smallMemory {
			m.violation("memoryLimit", "%d KiB of buffers at %s", used>>10, r.ID)
		}
		if m.memoryLimit && slices.ContainsFunc(r.Inside().All(), reachesQuota) {
			m.coverage["runs in which a client reached its memory quota"] = 1
		}
	}
	if used, bound := buffers.InUse()-m.baseMemory, m.memoryBound(); used > bound {
		m.violation("memory", "%d KiB of buffers, bound %d KiB\n%s", used>>10, bound>>10, m.routerStatus())
	}
}

func reachesQuota(c *live.Connection) bool {
	h := c.Driver.Conn().Holder()
	return !h.Router() && h.Tight()
}

// whileDeaf calls f with an address whose receivers have stopped reading their sockets.
func (m *mixed) whileDeaf(f func(to *traits)) {
	k := pick(m.rng, m.kinds)
	to := m.drawTarget(k)
	if to == nil || k.settler == byBroker || !m.hasReceiver(&template{traits: *to}) {
		return
	}
	for _, c := range m.consumers {
		if c.subscription.kind == k {
			c.resume()
			c.bottleneck = slowSocket
			c.throttle(0)
			defer c.resume()
		}
	}
	m.logf("the receivers of %s stop reading", k.name)
	f(to)
}

// floodRouters offers more than the bound to receivers that do not read. The other traffic of a
// run is too small to reach it.
func (m *mixed) floodRouters() {
	m.whileDeaf(func(to *traits) {
		p, size := m.addProducer(pick(m.rng, m.live), to, nil), pick(m.rng, []int{15_000, 100_000, 1 << 20})
		m.logf("%s floods with messages of %d bytes", p.name, size)
		m.send(p, int(m.memoryBound()+32<<20)/size, *to, size)
		for before := -1; before != p.sent; m.checkMemory() {
			before = p.sent
			m.noteLosses()
			m.sleep(time.Second + m.propagation())
		}
		if skipped := m.settings.patience > 0 && to.kind.fansOut(); len(p.backlog) == 0 && !skipped {
			m.violation("backpressure", "%s sent %d MiB to receivers that do not read", p.name, p.queued>>20)
		}
		p.backlog = nil
	})
}

// floodWithVisitors has departing senders offer several times the high mark to receivers that do not read.
func (m *mixed) floodWithVisitors() {
	const n, size = 8, 15_000
	high := m.settings.high.bytes
	if high > tightMark.bytes {
		return
	}
	m.whileDeaf(func(to *traits) {
		if to.kind == replyKind || to.kind == implicitKind {
			return // no rule sets the marks of these addresses
		}
		router := pick(m.rng, m.live)
		if to.kind == exchangeKind {
			router = m.live[0] // elsewhere, the exchange's copies would come back and count
		}
		var away int64 // the most that has been at other routers, and so may come back
		longest := func() (bytes int64) {
			router.Inside().Shared.Table.All(func(a *forward.Address) {
				v := a.View()
				bytes, away = max(bytes, v.WaitingBytes), max(away, v.Retained)
			})
			return bytes
		}
		m.sleep(time.Second + 2*m.propagation()) // for the other senders to fill what they can
		bound, sentBefore := max(longest(), high)+3*n*size, m.sentBytes()
		for _, other := range m.live { // what earlier senders have at other routers may still come here
			other.Inside().Shared.Table.All(func(a *forward.Address) {
				if v := a.View(); other != router {
					bound += v.WaitingBytes + v.Retained
				}
			})
		}
		var visitors []*producer
		for offered := int64(0); offered < 2*high+1<<20; offered += n * size {
			p := m.addVisitor(router, to, n, size)
			m.sleep(tick)
			p.close()
			longest()
			visitors = append(visitors, p)
			if p.to == nil {
				bound += size // a limited link still gets its first credit
			}
		}
		bound += away + m.sentBytes(visitors...) - sentBefore
		if got := longest(); got > bound {
			m.violation("high mark", "%d KiB wait at %s, bound %d KiB\n%s", got>>10, router.ID, bound>>10, m.routerStatus())
		}
	})
}

// sentBytes adds up the messages that producers have begun to send.
func (m *mixed) sentBytes(except ...*producer) (bytes int64) {
	for _, msg := range m.messages {
		if !slices.Contains(except, m.producerOf[msg.sender]) {
			bytes += int64(msg.length())
		}
	}
	return bytes
}

// squeezeNeighbours has each router throttle all that are connected to it, as if they had used up their memory
// there. Clients keep theirs.
func (m *mixed) squeezeNeighbours() {
	if m.squeezed {
		for _, r := range m.live {
			squeeze(cmp.Or(r.Memory().Limit(), 64<<20), []*bubble.Router{r})
		}
	}
}

func squeeze(limit int64, routers []*bubble.Router) {
	for _, r := range routers {
		r.Memory().SetLimit(limit)
		for _, c := range r.Inside().All() {
			if h := c.Driver.Conn().Holder(); h.Router() && !h.Tight() {
				h.Charge(limit)
				refund := r.Memory().NewHolder(buffers.Unlimited, nil)
				refund.Charge(-limit)
				refund.Close()
				r.T.Cleanup(func() {
					h.Charge(-limit)
					refund.Charge(limit)
				})
			}
		}
	}
}
