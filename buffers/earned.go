package buffers

import (
	"sync/atomic"
	"time"
)

// Equal shares are small when there are many holders, and most holders may be stalled. So the clients whose messages flow
// divide a part of the limit among themselves. They "earn" this bonus on top of their shares.

const (
	// earnedShare divides the limit of a Pool to give the total bonus of its Holders.
	earnedShare = 16
	// maxEarned is the maximum bonus of one Holder, in bytes: enough for the usual credit, in small messages.
	maxEarned = 512 << 10
	// earningPeriod is how often a Holder has to earn its bonus again. The bonus lasts through the next period.
	earningPeriod = int64(time.Second)
)

// earners counts the holders that have earned, by period. Concurrent calls may miscount by a few.
type earners struct {
	period        atomic.Int64
	current, last atomic.Int64
}

// Earn gives the holder the bonus. The caller has found that the holder's messages leave as fast as its share lets them
// arrive. The time now is by clock.Now.
func (h *Holder) Earn(now int64) {
	if h.unbounded() || h.Router() {
		return
	}
	e := &h.pool.orProcess().earners
	period := now/earningPeriod + 2 // so that zero is long ago
	if was := e.period.Load(); period > was && e.period.CompareAndSwap(was, period) {
		n := e.current.Swap(0)
		if period > was+1 {
			n = 0
		}
		e.last.Store(n)
	}
	if h.earnedIn.Load() < period {
		h.earnedIn.Store(period)
		e.current.Add(1)
	}
}

// earned is how many bytes the holder may have beyond its share.
func (h *Holder) earned() int64 {
	p := h.pool.orProcess()
	period := h.earnedIn.Load()
	if period == 0 || period < p.earners.period.Load()-1 || p.Exhausted() {
		return 0
	}
	return min(p.Limit()/earnedShare/max(p.earners.current.Load(), p.earners.last.Load(), 1), maxEarned)
}
