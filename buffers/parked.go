package buffers

// A parked message is one that waits for an absent receiver, perhaps for minutes. Its memory counts neither against its sender's share
// nor against the free memory, from which the shares of all holders follow. It takes a part of the spare memory instead, so a router
// serves the same links with parked messages as it would without them.

// parkedDivisor divides the limit of a Pool to give the budget for parked messages, which is at most half of the spare memory.
const parkedDivisor = 8

// MayPark reports whether n more bytes of the holder may be parked. A holder may have as much as remains of the budget.
func (h *Holder) MayPark(n int64) bool {
	if h.unbounded() {
		return true
	}
	p := h.pool.orProcess()
	remaining := p.Limit()/parkedDivisor - p.parked.Load() - n
	return h.parked.Load() <= remaining && !p.Short()
}

// CountParked moves n bytes that already count here into the budget for parked messages, or back if n is negative.
func (h *Holder) CountParked(n int64) {
	if h != nil && n != 0 {
		h.parked.Add(n)
		h.pool.orProcess().parked.Add(n)
		h.Exempt(n)
	}
}
