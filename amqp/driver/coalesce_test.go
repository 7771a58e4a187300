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
	for _, tc := range []struct {
		name        string
		shared      int // every so many yields save a write
		delay       time.Duration
		least, most int
	}{
		{"nobody follows", 1000, 0, 200, 300},
		{"slow yield", 1, 10 * time.Millisecond, 10, 50},
		{"some yields pay for the rest", yieldsPerWrite, 0, 990, 1000},
	} {
		var c coalescer
		leads := 0
		for source := range uint32(1000) {
			if c.join(source, 0) != leader {
				continue
			}
			if leads%tc.shared == 0 {
				c.join(0, 0)
			}
			leads++
			c.finish(tc.delay)
		}
		if leads < tc.least || leads > tc.most {
			t.Errorf("%s: %d yields in 1000 writes", tc.name, leads)
		}
	}
}

type kickFunc struct{ f func() }

func (k *kickFunc) Kick() { k.f() }

func TestWorklistServesACommonSourceOnce(t *testing.T) {
	var w worklist
	served := ""
	source := &kickFunc{func() { served += "S" }}
	for _, name := range []string{"a", "b", "c"} {
		w.owners = append(w.owners, &kickFunc{func() {
			served += name
			w.owners = append(w.owners, source)
		}})
	}
	if w.drain(); served != "abcS" || len(w.owners) > 0 {
		t.Errorf("served %q, with %d left", served, len(w.owners))
	}
}
