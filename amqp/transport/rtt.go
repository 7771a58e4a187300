package transport

import (
	"cmp"
	"sync/atomic"
	"time"

	"sluice/buffers"
)

// AMQP has no ping that every peer answers, and the kernel knows only the distance to the nearest proxy. But a peer cannot
// answer a begin, or use new credit or window, before it has received them. Each such delay is an upper bound of the
// round-trip time, and is exact when the peer was waiting, which is when windows have to grow. The estimate is the minimum
// of these samples, and is used only after an exact sample has confirmed it: a slow local peer must not be mistaken for a
// distant one.

const (
	// maxRTT is the longest sample that counts. A longer one is taken for a peer with nothing to send.
	maxRTT = int64(3 * time.Second)
	// slowSamples is how many samples in a row must show a longer path before the estimate rises.
	slowSamples = 4
	// blockedShare decides whether a sample is exact: no transfer may have arrived during its last 1/blockedShare. Such a
	// pause shows that the peer was waiting at the old limit.
	blockedShare = 10
)

// rttEstimate is the minimum round-trip time of a connection, in nanoseconds. It is guarded by the connection's lock,
// except that any goroutine may read confirmed.
type rttEstimate struct {
	minimum   int64
	lowest    int64        // the lowest value that minimum has ever had
	confirmed atomic.Int64 // a copy of minimum; 0 until an exact sample has come close to it
	arrival   int64        // when the latest batch of transfers arrived
	silence   int64        // the time without transfers before that batch
	slow      int          // samples in a row that show a longer path
	slowMin   int64        // the smallest of those samples
	onShort   func()       // called when the RTT falls below buffers.LongRTT
}

func (e *rttEstimate) arrived(now int64) {
	if now != e.arrival {
		e.silence = now - e.arrival
		e.arrival = now
	}
}

// add records a sample. Queueing must not raise the estimate, so a sample can raise it only if the connection was mostly
// silent while the sample was taken.
func (e *rttEstimate) add(sample int64, exact, silent bool) {
	switch old := e.minimum; {
	case sample > maxRTT:
	case old == 0 || sample <= old:
		e.minimum = max(sample, 1)
		e.lowest = min(cmp.Or(e.lowest, e.minimum), e.minimum)
		e.slow = 0
	case 2*sample < 3*old:
		e.slow = 0
	case silent:
		e.slow++
		if e.slow == 1 || sample < e.slowMin {
			e.slowMin = sample
		}
		if e.slow == slowSamples {
			e.minimum = e.slowMin
			e.slow = 0
		}
	case e.slow > 0:
		e.slowMin = min(e.slowMin, sample)
	}
	if (exact && 2*sample < 3*e.minimum) || e.confirmed.Load() != 0 {
		e.confirm()
	}
}

func (e *rttEstimate) confirm() {
	wasLong := e.confirmed.Swap(e.minimum) >= buffers.LongRTT
	if wasLong && e.minimum < buffers.LongRTT && e.onShort != nil {
		e.onShort()
	}
}

// OnShortRTT registers f to be called under the connection's lock whenever RTT falls below buffers.LongRTT.
func (c *Conn) OnShortRTT(f func()) { c.rtt.onShort = f }

// RTT is the minimum round-trip time to the peer in nanoseconds; 0 while it is unknown. It may be
// called from any goroutine.
func (c *Conn) RTT() int64 { return c.rtt.confirmed.Load() }

// SampleRTT records an exact RTT sample: the nanoseconds that the peer took to answer a frame.
func (c *Conn) SampleRTT(sample int64) { c.rtt.add(sample, true, false) }

// A grantProbe times one grant of credit or window, until the first transfer that needed it. It is guarded by the
// connection's lock.
type grantProbe struct {
	sent  int64  // when the timed grant was sent; 0 while no grant is timed
	last  int64  // when the latest transfer arrived
	mark  uint32 // the limit before that grant
	limit uint32 // the highest limit that the peer has been sent
}

// announce notes that a flow with this limit is being sent.
func (p *grantProbe) announce(c *Conn, limit uint32) {
	if int32(limit-p.limit) <= 0 {
		return
	}
	if p.sent == 0 {
		p.sent = c.Now
		p.mark = p.limit
	}
	p.limit = limit
}

// reach notes that all transfers or deliveries before next have arrived.
func (p *grantProbe) reach(c *Conn, next uint32) {
	if p.sent != 0 && int32(next-p.mark) > 0 {
		p.finish(c)
	}
	p.last = c.Now
}

func (p *grantProbe) finish(c *Conn) {
	sample := c.Now - p.sent
	p.sent = 0
	c.rtt.add(sample, p.last != 0 && (c.Now-p.last)*blockedShare >= sample, 2*c.rtt.silence >= sample)
}
