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

// noteStalled records whether backpressure leaves the peer without credit. A link that has had no traffic keeps no such record.
func (r *Receiver) noteStalled(stalled bool) {
	if r.tuning != nil {
		r.tuning.stall.set(stalled, r.Conn().Now)
	}
}

// stalled returns the sum of the periods that have ended.
func (r *Receiver) stalled() time.Duration {
	if r.tuning == nil {
		return 0
	}
	return r.tuning.stall.ended
}
