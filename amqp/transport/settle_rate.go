package transport

import "time"

// rateSeconds is the length of the intervals over which the settlements of a link are counted.
const (
	rateSeconds  = 5
	rateInterval = int64(rateSeconds * time.Second)
)

// A settleRate counts the settled deliveries of a link in consecutive intervals. The first settlement after a pause begins a
// new interval, so the rate needs no periodic sampling.
type settleRate struct {
	until             int64 // when the current interval ends, by clock.Now
	current, previous uint32
}

func (r *settleRate) add(now int64, n int) {
	switch {
	case now < r.until:
	case r.current > 0 && now < r.until+rateInterval:
		*r = settleRate{until: r.until + rateInterval, previous: r.current}
	default:
		*r = settleRate{until: now + rateInterval}
	}
	r.current += uint32(n)
}

// perSecond returns the rounded rate of the last complete interval.
func (r *settleRate) perSecond(now int64) uint32 {
	var n uint32
	switch {
	case now < r.until:
		n = r.previous
	case now < r.until+rateInterval:
		n = r.current
	}
	return (n + rateSeconds/2) / rateSeconds
}

// CountSettled counts n deliveries of the link that have been settled, or were sent settled. The endpoint may be nil.
func (e *Endpoint) CountSettled(n int) {
	if e != nil {
		e.settlements.add(e.session.conn.Now, n)
	}
}

// SettleRate returns the settlements per second in the last complete interval of five seconds before now, a time of
// clock.Now.
func (e *Endpoint) SettleRate(now int64) uint32 { return e.settlements.perSecond(now) }
