package driver

import "time"

// A sendQueue holds the bytes that a socket has accepted and not transmitted yet.
type sendQueue interface {
	// SetLowWater works like TCP_NOTSENT_LOWAT: writes block while n bytes are unsent. Zero
	// removes the limit. It returns false if the socket does not support this.
	SetLowWater(n int) bool
	// Drained reports whether less than half of the low-water mark is unsent, or the socket has failed.
	Drained() bool
	// AwaitDrained blocks until Drained would return true.
	AwaitDrained()
}

const (
	// queueTarget is how long a burst should take to leave the socket.
	queueTarget = 20 * time.Millisecond

	minBurst = 4 << 10
	maxBurst = 8 << 20
	// fastBurst is the burst size from which on the network is not the bottleneck.
	fastBurst = 1 << 20
)

// A pacer keeps a socket's send queue short, because no urgent frame can overtake the bytes in that queue. After each burst
// of bytes the writer waits for the queue to drain, and the time that this takes sizes the next burst. Bytes in flight do
// not count, so a long network path stays full.
//
// The low-water mark alone is not enough: the kernel adds up to 64 KiB to its last segment regardless. Only the goroutine
// that is currently writing may use a pacer.
type pacer struct {
	queue     sendQueue // nil if the socket has none
	burst     int       // bytes; 0 if writes are not paced
	lowWater  int       // as set on the socket
	throttled bool      // the network is the bottleneck

	// The current burst.
	written int
	began   time.Time
	blocked time.Duration
}

func newPacer(q sendQueue) pacer {
	if q == nil {
		return pacer{}
	}
	return pacer{queue: q, burst: minBurst}
}

// wrote counts a write of n bytes that has blocked for the given time. It returns false if await must be called before the
// next write.
func (p *pacer) wrote(n int, blocked time.Duration) bool {
	if p.burst == 0 {
		return true
	}
	if p.written == 0 {
		p.began = time.Now().Add(-blocked)
	}
	p.written += n
	p.blocked += blocked
	if p.written < p.burst {
		return true
	}
	if p.lowWater == 0 && !p.setBurst(p.burst) {
		return true
	}
	if !p.queue.Drained() {
		return false
	}
	p.endBurst()
	return true
}

// await blocks until the burst has left the socket.
func (p *pacer) await() {
	start := time.Now()
	p.queue.AwaitDrained()
	p.blocked += time.Since(start)
	p.endBurst()
}

// endBurst adapts the burst size. Light traffic says nothing about the link, and changes nothing.
func (p *pacer) endBurst() {
	switch {
	case p.blocked > 2*queueTarget:
		p.setBurst(min(p.burst, int(int64(p.written)*int64(queueTarget)/int64(p.blocked))))
	case time.Since(p.began) < queueTarget/2:
		p.setBurst(2 * p.burst)
	}
	p.throttled = (p.throttled || p.blocked >= queueTarget/2) && p.burst < fastBurst
	p.written = 0
	p.blocked = 0
}

func (p *pacer) setBurst(n int) (ok bool) {
	p.burst = min(max(n, minBurst), maxBurst)
	if p.burst != p.lowWater && !p.queue.SetLowWater(p.burst) {
		p.burst = 0
	}
	p.lowWater = p.burst
	return p.burst != 0
}
