package forward

import (
	"bytes"
	"hash/maphash"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// An interior router takes whatever comes up the anonymous link of an edge router, so only outcomes bound
// that. Each anonymous link of a client therefore has an address of its own in place of address.Uplink, and
// with it a window. What exceeds the window waits there, within the byte budget of the link. A multicast
// takes the same way, so that the order holds when receivers here come and go.

// ownUplink is what an anonymous link at an edge router needs for that.
type ownUplink interface {
	// Address returns the address of the link, and visits it; nil while there is no uplink.
	Address() *Address
	// Treatment is the rule for an address that a message names.
	Treatment(to string) Treatment
}

var uplinkKey = address.Uplink.Key()

// upward is what an anonymous link has sent up.
type upward struct {
	own *Address
	to  []byte // the address of the last message

	// Hashes of the addresses whose messages may not have reached the interior router. The older generation
	// is forgotten when the newer one has more addresses than there are messages under way.
	newer, older map[uint64]struct{}
}

// minUpwardAddresses is the smallest generation.
const minUpwardAddresses = 1024

// sendUp implements origin.
func (a *Address) sendUp(p *dispatcher, to *Address, batch []*links.Delivery) []*links.Delivery {
	if to == a {
		return batch
	}
	return p.sendBranchesUp(to, batch)
}

// sendUp implements origin.
func (n *Anonymous) sendUp(p *dispatcher, a *Address, batch []*links.Delivery) (rest []*links.Delivery) {
	if n.Uplink == nil {
		return p.sendBranchesUp(a, batch)
	}
	up, here := a.ways(batch[0], n.upward.underWay)
	if !up {
		return batch
	}
	own := n.Uplink.Address()
	if own == nil {
		return batch
	}
	return n.passUp(p, a, own, batch, here)
}

// passUp is that of the dispatcher for the link's own address, which remembers what has gone there.
func (n *Anonymous) passUp(p *dispatcher, a, own *Address, batch []*links.Delivery, here bool) (rest []*links.Delivery) {
	if n.upward == nil {
		n.upward = new(upward)
	}
	n.upward.note(own, batch)
	return p.passUp(a, own, batch, here)
}

// sendBranchesUp is sendUp for a link that has no way up of its own. Only the branches of exchanges need one, since
// nobody need be attached to their targets.
func (p *dispatcher) sendBranchesUp(a *Address, batch []*links.Delivery) (rest []*links.Delivery) {
	way := p.wayUp(a)
	if way == nil {
		return batch
	}
	rest = batch[:0]
	var branches []*links.Delivery
	for _, d := range batch {
		if d.Side == nil && !d.FromInterior() {
			branches = append(branches, d)
		} else {
			rest = append(rest, d)
		}
	}
	if len(branches) == 0 {
		return rest
	}
	// All topics share their way, so its load says nothing about one of them.
	if up, here := a.ways(branches[0], func(*links.Delivery) bool { return !a.isTopic() && way.underWay() > 0 }); up {
		branches = p.passUp(a, way, branches, here)
	}
	return append(rest, branches...)
}

// wayUp returns the address that branches for a would take if it had no receiver here. It is nil unless a is a multicast
// address at an edge router with an uplink.
func (p *dispatcher) wayUp(a *Address) *Address {
	if a.isTopic() && a.topic.beyond != nil && a.topic.beyond.Ready() {
		return a.topic.uplink()
	}
	return p.waysUp[a]
}

// passUp gives messages for a to an address that leads up. If they go to receivers here too, it returns their branches.
func (p *dispatcher) passUp(a, way *Address, batch []*links.Delivery, here bool) (rest []*links.Delivery) {
	if a.Key != uplinkKey {
		a.Stats.parties().passedUp.Add(uint64(links.Messages(batch)))
	}
	if here {
		batch, rest = forkUp(a, batch, p.r.Conn())
	}
	p.note(way.enqueue(batch, p.r.Conn()))
	return rest
}

// ways reports whether a message for a goes up the anonymous link, and if so whether it goes to receivers
// here too. An edge router hears of receivers elsewhere only while it has a link for the address.
func (a *Address) ways(d *links.Delivery, followsOthers func(*links.Delivery) bool) (up, here bool) {
	if a.Key == uplinkKey {
		return true, false
	}
	a.mu.Lock()
	beyond, here := a.hooks.Beyond, len(a.dests.list) > len(a.dests.routers)
	here = here && (a.multicast != nil || d.Audience != links.Delegated)
	linked := beyond != nil && a.sides.on[beyond.Side()] > 0
	a.mu.Unlock()
	switch {
	case beyond == nil, d.Side != nil, here && a.multicast == nil:
		return false, false
	case linked: // on that link it would overtake the earlier ones
		return followsOthers(d), here
	}
	return here, here
}

// forkUp splits each message into a branch that goes up, and one that stays at this router.
func forkUp(a *Address, batch []*links.Delivery, by *transport.Conn) (up, here []*links.Delivery) {
	a.mu.Lock()
	side := a.hooks.Beyond.Side()
	a.mu.Unlock()
	both := func(d *links.Delivery) {
		a.markForked(d)
		d.Order()
		fork(d, 2, mayWait)
		b := d.NextBranch(by)
		b.Side, b.Audience = side, nil
		here, up = append(here, b), append(up, d.NextBranch(by))
	}
	for _, d := range batch {
		for part := range split(d, d.Forkable(), by) {
			both(part)
		}
	}
	return up, here
}

// note remembers the addresses of a batch that goes to own.
func (u *upward) note(own *Address, batch []*links.Delivery) {
	u.own = own
	for _, d := range batch {
		if u.newer != nil && bytes.Equal(u.to, d.To()) {
			continue
		}
		if size := len(u.newer); size == 0 || size >= minUpwardAddresses && int64(size) > own.underWay()+int64(len(batch)) {
			u.older, u.newer = u.newer, make(map[uint64]struct{})
		}
		u.to = append(u.to[:0], d.To()...)
		u.newer[maphash.Bytes(dispatcherSeed, u.to)] = struct{}{}
	}
}

// underWay reports whether earlier messages to the address of d may be on their way up. U may be nil.
func (u *upward) underWay(d *links.Delivery) bool {
	if u == nil || u.newer == nil {
		return false
	}
	if u.own.underWay() == 0 {
		u.older, u.newer = nil, nil
		return false
	}
	hash := maphash.Bytes(dispatcherSeed, d.To())
	_, newer := u.newer[hash]
	_, older := u.older[hash]
	return newer || older
}

// underWay is the number of messages that wait at the address, or have no outcome yet.
func (a *Address) underWay() int64 {
	m := a.Measure()
	return int64(m.Waiting) + m.Outstanding
}

// follow returns the address that takes the branches for a target, given the one that Find has returned. At an
// edge router they keep their way up while earlier ones are on it, although the target has got a link.
func (x *Spread) follow(t *Target, to *Address) *Address {
	x.mu.RLock()
	earlier := x.upward[t]
	x.mu.RUnlock()
	var up *Address
	switch {
	case to == earlier || to == nil:
		return to
	case to.Key[0] == byte(address.Local) && to.NextHop() != nil:
		up = to
	case earlier == nil:
		return to
	case earlier.underWay() > 0 && to.onlyRouters():
		return earlier
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if delete(x.upward, t); up != nil && (x.bound[t] > 0 || t == x.Alternate) {
		x.upward[t] = up
	}
	return to
}

// onlyRouters reports whether the address has destinations, and none of them is a receiver here.
func (a *Address) onlyRouters() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.dests.list) > 0 && len(a.dests.list) == len(a.dests.routers)
}
