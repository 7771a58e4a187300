package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/leftover"
)

// An interior router takes whatever comes up the anonymous link of an edge router, so only outcomes bound
// that. Each anonymous link of a client therefore has an address of its own in place of address.Uplink, and
// with it a window. What exceeds the window waits there, within the byte budget of the link. When the link
// leaves, its user answers for what is still at either router.

// ownUplink is what an anonymous link at an edge router needs for that.
type ownUplink interface {
	// Address returns the address of the link, and visits it; nil while there is no uplink.
	Address() *Address
	// Treatment is the rule for an address that a message names.
	Treatment(to string) Treatment
}

var uplinkKey = address.Uplink.Key()

// upward is where an anonymous link has last sent up.
type upward struct {
	own *Address
	to  []byte
}

// via implements origin.
func (*Address) via(a *Address, _ []*links.Delivery) *Address { return a }

// via implements origin.
func (n *Anonymous) via(a *Address, batch []*links.Delivery) *Address {
	if n.Uplink == nil || a.Key != uplinkKey && !n.upward.keeps(a, batch[0]) {
		return a
	}
	own := n.Uplink.Address()
	if own == nil {
		return a
	}
	if n.upward == nil {
		n.upward = new(upward)
	}
	n.upward.own, n.upward.to = own, append(n.upward.to[:0], batch[len(batch)-1].To()...)
	return own
}

// keeps reports whether d follows earlier messages up, although another client has meanwhile given its address
// a link of its own. It would overtake them there. U may be nil.
func (u *upward) keeps(a *Address, d *links.Delivery) bool {
	if u == nil || a.Key[0] != byte(address.Mobile) || d.Shares() > 0 || string(u.to) != string(d.To()) {
		return false
	}
	if m := u.own.Measure(); m.Waiting == 0 && m.Outstanding == 0 {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.dests.list) > 0 && len(a.dests.list) == len(a.dests.routers)
}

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
		a.dropIf(&a.waits.plain, causeSenderLeft, expendable(r))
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
			share = max(float64(bytes)/float64(max(affordable(m.highBytes), 1)), float64(messages)/float64(max(m.highCount, 1)))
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
