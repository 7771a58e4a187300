package credit

import (
	"math"
	"time"

	"sluice/amqp"
)

// Bounds of what is granted beyond the free credit of the receivers.
const (
	mostAhead  = 1000    // on a short path
	maxAhead   = 1 << 16 // on a long one, where a window in bytes binds first
	firstAhead = 32      // so many more than before may follow within a trip
)

// shortestTrip is what a trip counts as where the speed of receivers is measured:
// within less there are too few messages.
const shortestTrip = int64(2 * time.Millisecond)

// A Pace is how fast a receiver gives its credit back. It follows one message at a
// time: from the moment at which it takes credit until the receiver has given
// that much more.
type Pace struct {
	window uint32 // the credit that the receiver keeps up
	until  amqp.SequenceNo
	since  int64 // when the message that is followed took credit; 0 for none
	keep   int64 // how long messages keep credit, smoothed
}

// Sent tells that the delivery with this count has taken credit.
func (p *Pace) Sent(now int64, count amqp.SequenceNo) {
	if p.since == 0 && p.window != 0 {
		p.since, p.until = now, count+amqp.SequenceNo(p.window)
	}
}

// Credited tells that the receiver takes messages up to limit now, of which the
// first left is not bound yet.
func (p *Pace) Credited(now int64, limit amqp.SequenceNo, left int32) {
	if p.since != 0 && p.until.Less(limit) {
		if took := max(now-p.since, 1); p.keep == 0 {
			p.keep = took
		} else {
			p.keep += (took - p.keep) / 8
		}
		p.since = 0
	}
	p.window = max(uint32(max(left, 0)), p.window-p.window/8)
}

// Rate is how many messages the receiver takes in a nanosecond if it has always
// enough. One that keeps a message for longer than usual is that much slower.
func (p *Pace) Rate(now int64) float64 {
	keep := p.keep
	if p.since != 0 && keep != 0 {
		keep = max(keep, now-p.since)
	}
	if keep == 0 {
		return 0
	}
	return float64(p.window) / float64(keep)
}

// speed counts how much credit has come back per nanosecond, in the last trip or,
// if that is more, half of what it was in the one before.
type speed struct {
	since int64
	count int32
	rate  float32
}

func (s *speed) add(now int64, n int32, trip int64) {
	s.turn(now, trip)
	s.count += n
}

func (s *speed) turn(now, trip int64) {
	for s.since = max(s.since, now-30*trip); now-s.since >= trip; s.since += trip {
		s.rate, s.count = max(s.rate/2, float32(s.count)/float32(trip)), 0
	}
}

func (s *speed) per(now, trip int64) float64 {
	s.turn(now, trip)
	return float64(max(s.rate, float32(s.count)/float32(trip)))
}

// ahead is how many messages more than free, what the receivers ask for now, may be
// on their way or wait here: what they take in a trip and a half, if they go on as
// lately, and with free not much more than they have really taken.
func ahead(trip int64, could, speed float64, free, limit int) int {
	t := float64(trip)
	n := min(1.5*t*could, 3*t*speed+firstAhead-float64(free), float64(limit))
	return int(math.Ceil(max(n-0.1, 0)))
}
