package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// Between two uplinks, an address of an edge router has a destination that leads nowhere, the bridge. A multicast address has a
// queue for each destination, so the messages that wait for the interior router move from the old uplink's link to the bridge,
// and from there to the new uplink's link. So do the messages that the old uplink had been given and has not begun. A message
// that it has begun cannot move, because its first bytes are gone: it ends like any message whose receiver is lost.
//
// The copy of a streamed message is tied to a link when it is made. It is therefore suspended when it leaves the old uplink, or
// if it is made while there is no uplink, and it gets a link of the new uplink when its turn comes.
//
// Everything runs under the lock of the address.

// isUpward reports whether s is a link from this edge router to its interior router, or the bridge.
func (s *Destination) isUpward() bool { return s.side != nil && s.elsewhere() }

// isBridging reports whether s, a destination without a ready hop, is the only one that leads to the interior router.
func (s *Destination) isBridging() bool { return s.side != nil && s.set.sides.on(s.side) == 1 }

// successor returns the destination that now takes the messages for s, or nil if there is none. That is s itself unless it has
// left, or is a bridge beside a link to the interior router.
func (p *destinations) successor(s *Destination) (next *Destination) {
	if p.has(s) {
		next = s
	}
	if !s.isUpward() || (next != nil && !s.isRemote()) {
		return next
	}
	for _, o := range p.routers {
		if o.side == s.side && (next == nil || !o.isRemote()) {
			next = o
		}
	}
	return next
}

// withoutIdleBridge returns the targets without the bridge, for the moments in which a link to the interior router exists
// beside it. It does not modify its argument.
func (p *destinations) withoutIdleBridge(targets []*Destination) []*Destination {
	if len(p.routers) < 2 || !p.routers[0].isUpward() {
		return targets
	}
	return slices.DeleteFunc(slices.Clone(targets), func(s *Destination) bool { return s.isUpward() && p.successor(s) != s })
}

// takeFromBridge gives the multicast queue of the bridge to link, a destination that has just been added, if that leads to the
// interior router.
func (a lockedAddress) takeFromBridge(link *Destination) {
	if !a.multicasts() || !link.isUpward() || link.isRemote() {
		return
	}
	a.multicast.oldUplink = nil
	for _, s := range a.dests.routers {
		if s.isRemote() && s.side == link.side {
			passQueue(s, link)
		}
	}
}

// leaveToBridge gives the multicast queue of old, a destination that has just been removed, to the bridge if that stands in
// for it.
func (a lockedAddress) leaveToBridge(old *Destination) {
	if !a.multicasts() || !old.isUpward() {
		return
	}
	a.multicast.oldUplink = nil
	next := a.dests.successor(old)
	if next == nil || !next.isRemote() || old.isRemote() {
		return
	}
	a.multicast.oldUplink = old.Outlet
	if old.queue.len() == 0 {
		return
	}
	for e := range old.queue.all {
		if e.isStream() {
			e.copy = e.copy.Suspend(nil)
		}
	}
	passQueue(old, next)
}

// passQueue gives the multicast queue of one destination to another. That has none, because messages go to only one of them at
// a time.
func passQueue(from, to *Destination) {
	if to.queue.len() == 0 {
		from.queue, to.queue = to.queue, from.queue
	}
}

// copyStream makes the copy of the streamed message d for s. If there is no way to s now, the copy is suspended if s leads to
// the interior router, and otherwise the result is nil.
func (m *multicast) copyStream(s *Destination, d *links.Delivery, by *transport.Conn) *links.Copy {
	c := s.Copy(d, by)
	switch {
	case c != nil || !s.isUpward():
		return c
	case !s.isRemote():
		return s.SuspendedCopy(d)
	case m.oldUplink != nil:
		return m.oldUplink.SuspendedCopy(d)
	}
	return nil
}
