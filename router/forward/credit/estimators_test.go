package credit

import (
	"math"
	"slices"
	"testing"
	"time"
)

const millisecond = int64(time.Millisecond)

func TestRoundTripEstimates(t *testing.T) {
	slow := func(n int) []int64 { return slices.Repeat([]int64{8 * millisecond}, n) }
	for _, c := range []struct {
		name         string
		samples      []int64
		trip, minRTT time.Duration
		distant      bool
	}{
		{"no sample", nil, 2 * time.Millisecond, 0, false},
		{"first sample", []int64{millisecond}, time.Millisecond, time.Millisecond, false},
		{"rises by an eighth", []int64{millisecond, 9 * millisecond}, 2 * time.Millisecond, time.Millisecond, false},
		{"falls by an eighth", []int64{9 * millisecond, millisecond}, 8 * time.Millisecond, time.Millisecond, false},
		{"a stall counts as 200 ms", []int64{8 * millisecond, 5000 * millisecond}, 32 * time.Millisecond, 8 * time.Millisecond, false},
		{"a stall counts as four trips", []int64{80 * millisecond, 5000 * millisecond}, 110 * time.Millisecond, 80 * time.Millisecond, false},
		{"15 slow samples", slow(15), 8 * time.Millisecond, 8 * time.Millisecond, false},
		{"16 slow samples", slow(16), 8 * time.Millisecond, 8 * time.Millisecond, true},
		{"17 slow samples", slow(17), 8 * time.Millisecond, 8 * time.Millisecond, true},
		{"a fast sample after slow ones", append(slow(16), 4*millisecond), 7500 * time.Microsecond, 4 * time.Millisecond, false},
		{"16 slow samples with a gap", append(slow(15), 4*millisecond, 8*millisecond), 7562500 * time.Nanosecond, 4 * time.Millisecond, false},
	} {
		var r Router
		for _, sample := range c.samples {
			r.Measured(sample)
		}
		trip, minRTT := time.Duration(r.Trip()), time.Duration(r.MinRTT())
		if trip != c.trip || minRTT != c.minRTT || r.Distant() != c.distant {
			t.Errorf("%s: trip %v, minimum %v, distant %t; want %v, %v, %t", c.name, trip, minRTT, r.Distant(), c.trip, c.minRTT, c.distant)
		}
	}
}

// Credit control messages carry their times in microseconds.
func TestRoundTripFromCreditMessages(t *testing.T) {
	var r Router
	for _, c := range []struct {
		name            string
		now, echo, held uint64
		trip, minRTT    time.Duration
	}{
		{"no echo", 1000, 0, 0, 2 * time.Millisecond, 0},
		{"the time at the peer does not count", 5000, 1000, 3000, time.Millisecond, time.Millisecond},
		{"held for longer than the trip", 6000, 5000, 2000, time.Millisecond, time.Millisecond},
		{"the minimum holds", 9_000_000, 8_991_000, 0, 2 * time.Millisecond, time.Millisecond},
		{"the minimum expires after 10 s", 11_000_000, 10_990_000, 0, 3 * time.Millisecond, 2 * time.Millisecond},
	} {
		r.Heard(&Letter{Sent: 1, Echo: c.echo, Held: c.held}, c.now)
		if trip, minRTT := time.Duration(r.Trip()), time.Duration(r.MinRTT()); trip != c.trip || minRTT != c.minRTT {
			t.Errorf("%s: trip %v and minimum %v, want %v and %v", c.name, trip, minRTT, c.trip, c.minRTT)
		}
	}
}

// The receiver keeps up a credit of 80.
func TestReceiverPace(t *testing.T) {
	var p Pace
	for _, c := range []struct {
		name      string
		event     func(now int64)
		at        int64 // milliseconds
		perSecond float64
	}{
		{"first credit", func(now int64) { p.Credited(now, 80, 80) }, 1, 0},
		{"first message", func(now int64) { p.Sent(now, 0) }, 2, 0},
		{"its credit is not back yet", func(now int64) { p.Credited(now, 80, 80) }, 50, 0},
		{"its credit is back after 100 ms", func(now int64) { p.Credited(now, 81, 80) }, 102, 800},
		{"second message", func(now int64) { p.Sent(now, 1) }, 1000, 800},
		{"a third one is not timed", func(now int64) { p.Sent(now, 2) }, 1050, 800},
		{"the second is overdue", func(int64) {}, 1400, 200},
		{"its credit is back after 900 ms", func(now int64) { p.Credited(now, 82, 80) }, 1900, 400},
		{"the window shrinks by an eighth", func(now int64) { p.Credited(now, 82, 0) }, 2000, 350},
	} {
		c.event(c.at * millisecond)
		if got := p.Rate(c.at*millisecond) * 1e9; math.Abs(got-c.perSecond) > 0.01 {
			t.Errorf("%s: %v messages a second, want %v", c.name, got, c.perSecond)
		}
	}
}

func TestSpeedOfReturnedCredit(t *testing.T) {
	const trip = 100
	var s speed
	for _, c := range []struct {
		name    string
		now     int64
		credit  int32
		perTrip float64
	}{
		{"within the first trip", 10, 30, 30},
		{"more in the same trip", 90, 50, 80},
		{"less in the next trip", 110, 10, 80},
		{"halved after that trip", 200, 0, 40},
		{"halved for each quiet trip", 400, 0, 10},
		{"a faster trip counts at once", 410, 60, 60},
	} {
		s.add(c.now, c.credit, trip)
		if got := s.per(c.now, trip) * trip; math.Abs(got-c.perTrip) > 0.01 {
			t.Errorf("%s: %v in a trip, want %v", c.name, got, c.perTrip)
		}
	}
}
