package mesh

import (
	"slices"
	"testing"
	"time"
)

// A neighbour that is late with its HELLO is one as long as other things come
// from it, but not for ever.
func TestBusyNeighbour(t *testing.T) {
	now := time.Unix(1000, 0)
	e, err := New(Config{ID: "A", Instance: 1}, now)
	if err != nil {
		t.Fatal(err)
	}
	neighbours := 0
	look := func() {
		for _, o := range e.Ready() {
			if r, ok := o.(*Routes); ok {
				neighbours = len(r.Neighbors)
			}
		}
	}
	e.Step(now, LinkUp{Link: 1, Cost: 1})
	e.Step(now, Received{Link: 1, Message: NewMessage("B", helloAddress, &Hello{ID: "B", Instance: 7, Seen: []string{"A"}})})
	until := time.Duration(0)
	for at := time.Duration(0); at < 30*time.Second; at += 250 * time.Millisecond {
		if at%time.Second == 0 {
			e.Step(now.Add(at), Alive{Link: 1})
		}
		e.Tick(now.Add(at))
		if look(); neighbours == 1 {
			until = at
		}
	}
	if until < 11*time.Second || until > 16*time.Second {
		t.Errorf("it was a neighbour for %v", until)
	}
}

// A neighbour that has been slow to say HELLO is given three of its own intervals. One that was in time, or is in time
// again, is given three of the usual ones.
func TestSlowNeighbour(t *testing.T) {
	for _, c := range []struct {
		name  string
		every []time.Duration // between HELLOs
		until time.Duration   // after the last one
	}{
		{"in time", []time.Duration{time.Second, time.Second, time.Second}, 3 * time.Second},
		{"slow", []time.Duration{time.Second, 2500 * time.Millisecond, 2 * time.Second}, 6 * time.Second},
		{"very slow", []time.Duration{2900 * time.Millisecond, 8 * time.Second}, 12 * time.Second},
		{"away", []time.Duration{time.Second, 20 * time.Second}, 3 * time.Second},
		{"in time again", append([]time.Duration{2500 * time.Millisecond}, slices.Repeat([]time.Duration{time.Second}, 8)...), 3 * time.Second},
	} {
		now := time.Unix(1000, 0)
		e, err := New(Config{ID: "A", Instance: 1}, now)
		if err != nil {
			t.Fatal(err)
		}
		hello := Received{Link: 1, Message: NewMessage("B", helloAddress, &Hello{ID: "B", Instance: 7, Seen: []string{"A"}})}
		e.Step(now, LinkUp{Link: 1, Cost: 1})
		e.Step(now, hello)
		for _, d := range c.every {
			for range d / (50 * time.Millisecond) {
				now = now.Add(50 * time.Millisecond)
				e.Next()
				e.Tick(now)
			}
			e.Step(now, hello)
		}
		lost := time.Duration(0)
		for len(e.self.neighbors) == 1 && lost < time.Minute {
			lost += 50 * time.Millisecond
			e.Next()
			e.Tick(now.Add(lost))
		}
		if lost < c.until || lost > c.until+100*time.Millisecond {
			t.Errorf("%s: lost after %v, want %v", c.name, lost, c.until)
		}
	}
}

// A link that carries bytes but no HELLO is kept until StallTimeout only if it is the only path.
func TestBusyLinkWithAlternative(t *testing.T) {
	for _, alternative := range []bool{false, true} {
		now := time.Unix(1000, 0)
		e, err := New(Config{ID: "A", Instance: 1, StallTimeout: time.Minute}, now)
		if err != nil {
			t.Fatal(err)
		}
		hello := NewMessage("B", helloAddress, &Hello{ID: "B", Instance: 7, Seen: []string{"A"}})
		e.Step(now, LinkUp{Link: 1, Cost: 1})
		e.Step(now, LinkUp{Link: 2, Cost: 2})
		e.Step(now, Received{Link: 1, Message: hello})
		for range 20 {
			now = now.Add(time.Second)
			if alternative {
				e.Step(now, Received{Link: 2, Message: hello})
			}
			e.Step(now, Alive{Link: 1})
			e.Next()
			e.Tick(now)
		}
		if l := e.links[1]; (l != nil && l.usable() && !l.stalled()) == alternative {
			t.Errorf("alternative %t: after 20 s the link is %+v", alternative, l)
		}
	}
}
