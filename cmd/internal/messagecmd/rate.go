package messagecmd

import "time"

// limit is a rate limit without bursts: the n-th event happens n intervals
// after the first.
type limit struct {
	interval time.Duration // 0: no limit
	next     time.Time
}

// maxInterval keeps the interval of a tiny rate from overflowing, which would lift the limit.
const maxInterval = 100 * 365 * 24 * time.Hour

func newLimit(perSecond float64) limit {
	if perSecond <= 0 {
		return limit{}
	}
	return limit{interval: time.Duration(min(float64(time.Second)/perSecond, float64(maxInterval)))}
}

// wait returns how long to wait at now before the next event.
func (l *limit) wait(now time.Time) time.Duration {
	if l.interval == 0 {
		return 0
	}
	if l.next.IsZero() {
		l.next = now
	}
	d := l.next.Sub(now)
	l.next = l.next.Add(l.interval)
	return d
}
