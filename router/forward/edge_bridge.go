package forward

// Between two uplinks, an address of an edge router has a destination that leads nowhere, the bridge. A multicast address has a
// queue for each destination, so the messages that wait for the interior router move from the old uplink's link to the bridge,
// and from there to the new uplink's link. Everything runs under the lock of the address.

// isBridging reports whether s, a destination without a ready hop, is the only one that leads to the interior router.
func (s *Destination) isBridging() bool { return s.side != nil && s.set.sides.on(s.side) == 1 }

// bridgeOf returns the bridge that stands in for link, the destination of a link to the interior router. It returns nil if there
// is none.
func (a lockedAddress) bridgeOf(link *Destination) *Destination {
	if link.isRemote() || link.side == nil {
		return nil
	}
	for _, s := range a.dests.routers {
		if s.isRemote() && s.side == link.side {
			return s
		}
	}
	return nil
}

// passQueue gives the multicast queue of one destination to another, unless it has streamed messages. Either may be nil.
func passQueue(from, to *Destination) {
	if from == nil || to == nil || from.queue.len() == 0 {
		return
	}
	if from.queue.streams == 0 && to.queue.len() == 0 {
		from.queue, to.queue = to.queue, from.queue
	}
}
