package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// A remainder is what a link has left behind at its own address and beyond. It implements leftover.Backlog.
type remainder struct {
	a    *Address
	user leftover.Account
	// The marks of the address that the link has named last. Its messages probably wait there.
	highBytes, highCount int64
	streamBytes          int64 // the estimated size of a stream
}

const (
	// addressBytes is about what an address with one destination takes.
	addressBytes = 4 << 10
	// maxStreamBytes is about what the next router takes of a stream that has no receiver.
	maxStreamBytes = 4 << 20
)

// leaveUplink charges the user for what r leaves behind. Above the mark, it gives up what it can.
func (n *Anonymous) leaveUplink(r *links.Receiver) {
	if n.upward == nil {
		return
	}
	a, rule := n.upward.own, n.Uplink.Treatment(string(n.upward.to))
	mean := int64(r.Counters.Bytes / max(r.Counters.Deliveries, 1))
	left := &remainder{a, n.User, rule.HighBytes, int64(rule.HighCount), min(max(mean, burstStreamBytes), maxStreamBytes)}
	n.upward = nil
	a.mu.Lock()
	for _, s := range a.dests.list {
		if s.remainder != nil { // postponed messages have followed
			left = s.remainder
		}
		s.remainder = left
	}
	if over := left.count(r.Conn()); over {
		a.dropIf(&a.waits.plain, causeSenderLeft, a.expendable(r))
		left.count(r.Conn())
	}
	a.unlock(r.Conn())
}

// count tells the user's account what is left now, and reports whether that is over its mark. It is called
// under the lock of the address. M may be nil.
func (m *remainder) count(by *transport.Conn) (over bool) {
	if m == nil {
		return false
	}
	var share float64
	for _, s := range m.a.dests.list { // one, unless the address has ended
		if messages := int64(m.a.waits.count) + int64(s.Load()); messages > 0 {
			bytes := addressBytes + m.a.waits.bytes + s.Outgoing() + int64(s.Streams())*m.streamBytes
			share = max(float64(bytes)/float64(max(affordable(m.a.memory(), m.highBytes), 1)), float64(messages)/float64(max(m.highCount, 1)))
		}
	}
	return m.user.SetBacklog(m, share, by)
}

// Recount implements leftover.Backlog.
func (m *remainder) Recount() {
	m.a.mu.Lock()
	defer m.a.mu.Unlock()
	m.count(nil)
}
