package driver

import (
	"testing"
	"time"
)

func TestCoalescerRoles(t *testing.T) {
	var c coalescer
	var now time.Duration
	expect := func(why string, source uint32, after time.Duration, want role) {
		t.Helper()
		now += after
		if got := c.join(source, int64(now)); got != want {
			t.Fatalf("%s: role %d, want %d", why, got, want)
		}
	}
	expect("idle peer", 1, time.Second, alone)
	expect("single source", 1, 1, alone)
	expect("second source", 2, 1, leader)
	expect("during the yield", 3, 1, follower)
	c.finish(time.Microsecond)
	expect("after a shared write", 1, 2*busyGap, leader)
	expect("during the yield", 2, 1, follower)
	c.finish(time.Microsecond)
	expect("idle again", 1, time.Second, alone)
}

func TestCoalescerBacksOff(t *testing.T) {
	for name, yield := range map[string]func(*coalescer){
		"nobody follows": func(c *coalescer) { c.finish(0) },
		"slow yield":     func(c *coalescer) { c.join(0, 0); c.finish(10 * time.Millisecond) },
	} {
		var c coalescer
		leads := 0
		for source := range uint32(1000) {
			if c.join(source, 0) == leader {
				leads++
				yield(&c)
			}
		}
		if leads < 10 || leads > 50 {
			t.Errorf("%s: %d yields in 1000 writes", name, leads)
		}
	}
}
