//go:build !portable

package driver

import (
	"testing"
	"time"
)

// A simulated peer sends 500 bytes at each interval, but at most window messages between two polls. A batch costs 15 µs.
func TestModerator_PausesOnlyWhereThatPays(t *testing.T) {
	const cost = 15 * time.Microsecond
	for name, c := range map[string]struct {
		interval    time.Duration
		window      int
		least, most float64 // share of the time with pauses
	}{
		"a sender at full speed":    {5 * time.Microsecond, 250, 0.9, 1},
		"a sender with little load": {200 * time.Microsecond, 250, 0, 0},
		"a small window":            {5 * time.Microsecond, 16, 0, 0.02},
		"a lone requester":          {20 * time.Microsecond, 1, 0, 0.02},
	} {
		var m moderator
		var now, gap, paused time.Duration
		for now < 10*time.Second {
			pause := m.count(int64(now), int64(now+cost), 1, 500*min(max(int(gap/c.interval), 1), c.window))
			if gap = max(cost+pause, c.interval); pause > 0 {
				paused += gap
			}
			now += gap
		}
		if share := float64(paused) / float64(now); share < c.least || share > c.most {
			t.Errorf("%s: pauses for %.1f %% of the time", name, 100*share)
		}
	}
}

func TestModerator_SpreadsWhileSaturated(t *testing.T) {
	var m moderator
	now := int64(0)
	work := func(busy time.Duration) {
		for end := now + int64(2*spreadTime); now < end; now += int64(time.Millisecond) {
			m.count(now, now+int64(busy), 1, 4*smallBatch)
		}
	}
	for _, busy := range []time.Duration{100, 900, 100} {
		if work(busy * time.Microsecond); (now < m.spreadUntil) != (busy > 500) || m.state != unpaused {
			t.Errorf("busy for %d µs in each ms: spreads %v, state %d", busy, now < m.spreadUntil, m.state)
		}
	}
}

func TestRound_KeepsOneBusyConnection(t *testing.T) {
	first, second := new(Driver), new(Driver)
	r := round{queued: true}
	if !r.keeps(second) || !r.keeps(first) {
		t.Error("a loop with spare time offloads a read")
	}
	if r.spreadUntil = 1; r.keeps(second) || !r.keeps(first) {
		t.Error("a saturated loop must keep its last busy connection, and only that")
	}
	if r.queued = false; !r.keeps(second) {
		t.Error("a read is offloaded although none waits behind it")
	}
}

func TestModerator_TellsSaturationFromBursts(t *testing.T) {
	var m moderator
	now := int64(0)
	for i, c := range []struct {
		busy, length time.Duration // µs in each ms; ms
		want         bool
	}{{800, 200, false}, {1000, 12, false}, {500, 8, false}, {1000, 12, false}, {950, 16, true}, {500, 50, true}, {800, 100, false}} {
		for range c.length {
			m.count(now, now+int64(c.busy*time.Microsecond), 1, 4*smallBatch)
			now += int64(time.Millisecond)
		}
		if got := now < m.saturatedUntil; got != c.want {
			t.Errorf("after step %d, saturated is %t", i, got)
		}
	}
}
