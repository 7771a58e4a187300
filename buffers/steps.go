package buffers

// ChargeSteps adds n to the CPU time that has been spent for the holder, measured in filter evaluation steps.
func (h *Holder) ChargeSteps(n int64) {
	if h != nil {
		h.steps.Add(n)
	}
}

// Steps returns the total that ChargeSteps has counted. When CPU time is short, the holder with the fewest steps goes
// first.
func (h *Holder) Steps() int64 {
	if h == nil {
		return 0
	}
	return h.steps.Load()
}

// Suspend throttles reading from the peer until Resume, because the peer has used more CPU time than it may at once. It
// reports whether this call has suspended the holder.
func (h *Holder) Suspend() bool { return h != nil && h.wake != nil && !h.suspended.Swap(true) }

// Resume undoes Suspend. It is called without locks.
func (h *Holder) Resume() {
	h.suspended.Store(false)
	h.wake()
}

// Suspended reports whether the holder is suspended.
func (h *Holder) Suspended() bool { return h != nil && h.suspended.Load() }
