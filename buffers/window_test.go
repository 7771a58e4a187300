package buffers

import (
	"testing"
	"time"
)

const (
	testRTT = int64(100 * time.Millisecond)
	testMin = 1 << 20
)

// drive passes up to bdp bytes per round trip through each window, and returns the time afterwards.
func drive(now, rtt, bdp int64, trips int, b WindowBounds, windows ...*Window) int64 {
	for range trips {
		now += rtt
		for _, w := range windows {
			w.Pass(now, rtt, min(bdp, w.Size(now, b.Min)*3/4), b)
		}
	}
	return now
}

func TestWindowSize(t *testing.T) {
	for name, c := range map[string]struct {
		rtt, bdp, max, prepaid, limit int64
		size, charged                 int64
	}{
		"long path":     {rtt: testRTT, bdp: 4 << 20, size: 16 << 20, charged: 15 << 20},
		"slow receiver": {rtt: testRTT, bdp: 100 << 10, size: testMin},
		"loopback":      {rtt: LocalRTT / 2, bdp: 4 << 20, size: testMin},
		"fixed":         {rtt: testRTT, bdp: 4 << 20, max: testMin, size: testMin},
		"nested":        {rtt: testRTT, bdp: 4 << 20, prepaid: 8 << 20, size: 16 << 20, charged: 8 << 20},
		"memory limit":  {rtt: testRTT, bdp: 4 << 20, limit: 40 << 20, size: 5 << 20, charged: 4 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			SetLimit(c.limit)
			defer SetLimit(0)
			var w Window
			defer w.Close()
			b := WindowBounds{Min: testMin, Max: c.max, Prepaid: c.prepaid}
			check := func(when string, now, size, charged int64) {
				if used, _ := WindowPool(now); w.Size(now, testMin) != size || used != charged {
					t.Errorf("%s: size %d, charged %d; want %d, %d", when, w.Size(now, testMin), used, size, charged)
				}
			}
			now := drive(0, c.rtt, c.bdp, 4, b, &w)
			check("after four round trips", now, c.size, c.charged)
			now = drive(now, c.rtt, 1000, 1, b, &w) // the first bytes of the next round trip
			if w.Starved(now) != (c.limit != 0) {
				t.Errorf("starved: %t", w.Starved(now))
			}
			now = drive(now, c.rtt, 1000, 24, b, &w)
			check("at a trickle", now, testMin, 0)
			check("idle", drive(now, c.rtt, c.bdp, 4, b, &w)+2*idleTime, testMin, 0)
		})
	}
}

func TestStalledWindowsLeaveSomeOfThePool(t *testing.T) {
	var now, held int64
	for i := range 6 {
		w := new(Window)
		defer w.Close()
		now = drive(now, testRTT, 1<<30, 10, WindowBounds{Min: testMin}, w)
		grown := w.Size(now, testMin) - testMin
		w.Hold(grown)
		held, now = held+grown, now+2*idleTime
		if used, size := WindowPool(now); grown == 0 || used != held || used >= size {
			t.Fatalf("window %d grew by %d; %d bytes wait, and the pool has lent %d of %d", i, grown, held, used, size)
		}
	}
}

func TestStarvedEndsWithTheDemand(t *testing.T) {
	SetLimit(windowPoolShare) // a pool of one byte, which lends nothing
	defer SetLimit(0)
	var w Window
	defer w.Close()
	b := WindowBounds{Min: testMin}
	now := drive(0, testRTT, 4<<20, 4, b, &w)
	if !w.Starved(now) {
		t.Error("not starved under load")
	}
	if now = drive(now, testRTT, 1000, 3, b, &w); w.Starved(now) {
		t.Error("starved at a trickle")
	}
}

func TestBusyWindowsShareThePool(t *testing.T) {
	var first, second Window
	defer first.Close()
	defer second.Close()
	b := WindowBounds{Min: testMin}
	now := drive(drive(0, testRTT, 1<<30, 10, b, &first), testRTT, 1<<30, 10, b, &first, &second)
	if x, y := first.Size(now, testMin), second.Size(now, testMin); max(x-y, y-x) > x/20 {
		t.Errorf("sizes %d and %d", x, y)
	}
}

func TestLateHoldsDoNotOverdrawThePool(t *testing.T) {
	var now int64
	var windows [10]Window
	for i := range windows {
		defer windows[i].Close()
		now = drive(now, testRTT, 4<<20, 10, WindowBounds{Min: testMin}, &windows[i]) + 2*idleTime
	}
	for i := range windows {
		windows[i].Hold(9 << 20)
	}
	if used, size := WindowPool(now); used < size/2 || used >= size {
		t.Errorf("%d of %d bytes are in use", used, size)
	}
}

func TestIrrevocableWindowsLeaveAThirdOfThePool(t *testing.T) {
	var now int64
	for range 50 {
		w := new(Window)
		defer w.Close()
		now = drive(now, testRTT, 1<<30, 10, WindowBounds{Min: testMin, Irrevocable: true}, w)
		w.Hold(w.Size(now, testMin) - testMin)
	}
	var w Window
	defer w.Close()
	now = drive(now, testRTT, 1<<30, 10, WindowBounds{Min: testMin}, &w)
	if grown := w.Size(now, testMin) - testMin; grown < maxWindowPool/6 {
		t.Errorf("another window grows by only %d bytes", grown)
	}
}

func TestWindowFillsALossyPath(t *testing.T) {
	const bdp = 2 << 20
	var w Window
	defer w.Close()
	var passed int64
	for trip := range int64(40) {
		now := (trip + 1) * testRTT
		passed = min(bdp, w.Size(now, testMin)/3) // a grant comes back after three minimum round trips
		w.Pass(now, testRTT, passed, WindowBounds{Min: testMin})
	}
	if passed != bdp {
		t.Errorf("%d bytes per round trip, want %d", passed, bdp)
	}
}
