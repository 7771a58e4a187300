package links

import "time"

// A stallTimer sums the periods in which backpressure has left a peer without credit. Monitoring samples a link only every
// few seconds, and could miss every one of them. It is guarded by the lock of the link's connection.
type stallTimer struct {
	since int64 // the clock.Now value at which the current period began; 0 if there is none
	ended time.Duration
}

func (s *stallTimer) set(stalled bool, now int64) {
	switch {
	case stalled && s.since == 0:
		s.since = now
	case !stalled && s.since != 0:
		s.ended += time.Duration(now - s.since)
		s.since = 0
	}
}
