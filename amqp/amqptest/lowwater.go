package amqptest

// SimulateSendQueue makes unread bytes count as a TCP socket's unsent bytes, which enables
// SetLowWater. It is for a pipe that feeds a simulated link, and must be called before first use.
func (e *End) SimulateSendQueue() { e.out.sendQueue = true }

// SetLowWater sets the threshold of Drained, and reports whether a send queue is simulated.
func (e *End) SetLowWater(n int) bool {
	h := e.out
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lowWater = n
	h.cond.Broadcast()
	return h.sendQueue
}

// Drained reports whether less than half of the low-water mark is unread, or writes would fail.
func (e *End) Drained() bool {
	e.out.mu.Lock()
	defer e.out.mu.Unlock()
	return e.out.drained()
}

// AwaitDrained blocks until Drained is true.
func (e *End) AwaitDrained() {
	h := e.out
	h.mu.Lock()
	defer h.mu.Unlock()
	for !h.drained() {
		h.cond.Wait()
	}
}

func (h *half) drained() bool {
	return h.lowWater == 0 || 2*h.buf.Len() < h.lowWater || h.ended || h.broken
}
