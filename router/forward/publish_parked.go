package forward

import (
	"maps"
	"slices"
	"sync/atomic"

	"sluice/links"
)

// The messages in a publishBacklog keep their pace when their link leaves, and the link no longer bounds them. Those of
// an anonymous link are charged to its user. Those of any other stop the senders of its address at the high mark.

// A parkedLoad is what the publishBacklogs have for one address. It is guarded by the lock of the address.
type parkedLoad struct {
	topics    *Topics // constant
	parts     int
	messages  int
	leftBytes int64 // of links with a target that have left
	full      atomic.Bool
}

// heldBy is nil if x is.
func (x *parkedLoad) heldBy() *Topics {
	if x == nil {
		return nil
	}
	return x.topics
}

// isFull takes no lock. X may be nil.
func (x *parkedLoad) isFull() bool { return x != nil && x.full.Load() }

// countParts counts a part that comes (n = 1) or goes (-1).
func (a *Address) countParts(t *Topics, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	x := a.resolvers.load().parked
	if x == nil {
		x = &parkedLoad{topics: t}
		a.resolvers.setParked(x)
	}
	if x.parts += n; x.parts == 0 {
		a.resolvers.setParked(nil)
	}
}

// recount tells the address how many messages the part has.
func (p *publishPart) recount() {
	a, n := p.to, p.len()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.resolvers.load().parked.messages += n - p.counted
	p.counted = n
}

// A departure is the end of a link, which is put off until so many parts have been published.
type departure struct {
	parts int
	leave func(*links.Receiver)
}

// postponesLeave reports whether r, which leaves, has parked messages. Leave is then called behind the last one. T may be nil.
func (t *Topics) postponesLeave(r *links.Receiver, leave func(*links.Receiver)) (has bool) {
	if t == nil || !t.hasBacklogs.Load() {
		return false
	}
	t.mu.RLock()
	backlogs := slices.Collect(maps.Values(t.backlogs[r.Conn()]))
	t.mu.RUnlock()
	end := &departure{leave: leave}
	for _, b := range backlogs {
		for _, p := range b.parts {
			if has = has || p.r == r; p.r == r && p.departure == nil {
				p.departure = end
				end.parts++
				p.charge(p.load())
			}
		}
	}
	return has
}

// charge records how many bytes a part has whose link has left.
func (p *publishPart) charge(bytes int64) {
	if link, anonymous := p.origin.(*Anonymous); anonymous {
		link.chargeParked(p, bytes, p.r.Conn())
		return
	}
	a := p.to
	a.mu.Lock()
	defer a.mu.Unlock()
	x := a.resolvers.load().parked
	x.leftBytes, p.leftBytes = x.leftBytes+bytes-p.leftBytes, bytes
	full := x.leftBytes > 0 && x.leftBytes >= affordable(a.memory(), a.HighBytes)
	if was := x.full.Swap(full); was && !full {
		a.senders.set(a.Gate(), p.r.Conn())
	}
}

// Recount implements leftover.Backlog. A part counts in full until it ends.
func (*publishPart) Recount() {}

// end is for a part that has no messages left, and is in no backlog any more.
func (p *publishPart) end() {
	p.recount()
	if p.departure != nil {
		p.charge(0)
	}
	p.to.countParts(nil, -1)
	if end := p.departure; end != nil {
		if end.parts--; end.parts == 0 {
			end.leave(p.r)
		}
	}
}
