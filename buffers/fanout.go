package buffers

// A small message for thousands of receivers takes far more memory than its own bytes. Its sender's credit cannot bound that, because
// it was granted before the number of receivers was known. So a holder counts this memory apart, and its further messages wait
// undivided while it has too much.

// CountFanOut marks n bytes that already count here as the memory of a fan-out, or unmarks them if n is negative.
func (h *Holder) CountFanOut(n int64) {
	if h != nil {
		h.fanOut.Add(n)
	}
}

// MayFanOut reports whether a message of the holder may be divided now, which takes about n bytes. The argument pending is the
// memory of earlier messages that CountFanOut has yet to count, and first says that no other message of its link is divided or parked.
//
// A holder may use a quarter of its share, which leaves its other links their credit. The first message of a link waits only for a
// router that is nearly out of memory, so a stalled link does not stop the others.
func (h *Holder) MayFanOut(pending, n int64, first bool) bool {
	if h.unbounded() {
		return true
	}
	p := h.pool.orProcess()
	if first && pending == 0 {
		return n <= alwaysBytes || p.Free()-p.parked.Load() > spare(p.Limit())/2
	}
	return h.fanOut.Load()+pending+n <= h.share()/4 && p.Available() > p.Limit()/8
}
