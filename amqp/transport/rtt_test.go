package transport

import "testing"

func TestRTTEstimate(t *testing.T) {
	for name, c := range map[string]struct {
		samples []int64
		silent  bool
		want    int64
	}{
		"minimum":     {[]int64{900, 100, 120}, true, 100},
		"idle peer":   {[]int64{maxRTT + 1}, true, 0},
		"queueing":    {[]int64{100, 300, 300, 300, 300, 300}, false, 100},
		"hiccups":     {[]int64{100, 300, 300, 300, 110, 300}, true, 100},
		"longer path": {[]int64{100, 320, 300, 900, 310}, true, 300},
	} {
		var e rttEstimate
		for _, s := range c.samples {
			e.add(s, true, c.silent)
		}
		if got := e.confirmed.Load(); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestGrantProbeWaitsForTheNewLimit(t *testing.T) {
	c, p := &Conn{Now: 1000}, grantProbe{limit: 1<<32 - 1}
	p.announce(c, 10)
	c.Now = 1001
	p.reach(c, 1<<32-1) // sent before the grant arrived
	p.announce(c, 20)
	c.Now = 1300
	if p.reach(c, 0); c.RTT() != 300 {
		t.Errorf("RTT %d, want 300", c.RTT())
	}
}
