package buffers

import "math"

// overflowShare divides the limit of a Pool to give the overflow of all its Holders together.
const overflowShare = 4

// CountOverflow marks n of the holder's bytes as overflow, or unmarks them if n is negative. Overflow consists of the
// frames of paused links that have stopped counting against a session window. Unlike other bytes, it may fill the holder's
// whole share.
func (h *Holder) CountOverflow(n int64) {
	if h != nil {
		h.overflow.Add(n)
		h.pool.orProcess().overflow.Add(n)
	}
}

// OverflowRoom is how many bytes more may become overflow, and be replaced by as many new ones without making the holder Tight.
func (h *Holder) OverflowRoom() int64 {
	if h.unbounded() {
		return math.MaxInt64
	}
	p := h.pool.orProcess()
	switch {
	case h.Router() && !p.Exhausted(): // its links have credit for those bytes, and its other links serve other clients
		return math.MaxInt64
	case p.Short():
		return 0
	}
	held := h.held.Load()
	return min(p.Limit()/overflowShare-p.overflow.Load(), (h.share()-held)/2-h.besidesOverflow(held))
}

// besidesOverflow returns the part of held that is not overflow. For a router it returns all of held, so that the router is
// throttled.
func (h *Holder) besidesOverflow(held int64) int64 {
	if h.Router() {
		return held
	}
	return max(held-h.overflow.Load(), 0)
}
