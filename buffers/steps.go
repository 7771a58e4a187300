package buffers

// ChargeSteps counts CPU time that is spent for the holder, in the steps of filters.
func (h *Holder) ChargeSteps(n int64) {
	if h != nil {
		h.steps.Add(n)
	}
}

// Steps is the sum of those. When CPU time is short, the holder with the fewest goes first.
func (h *Holder) Steps() int64 {
	if h == nil {
		return 0
	}
	return h.steps.Load()
}

// Suspend has little read from the peer until Resume, because it has used more CPU time than it may at once. It reports
// whether the holder was not suspended already.
func (h *Holder) Suspend() bool { return h != nil && h.wake != nil && !h.suspended.Swap(true) }

// Resume undoes Suspend. It is called without locks.
func (h *Holder) Resume() {
	h.suspended.Store(false)
	h.wake()
}

// Suspended reports whether Resume has yet to be called.
func (h *Holder) Suspended() bool { return h != nil && h.suspended.Load() }
