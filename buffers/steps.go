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
