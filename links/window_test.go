package links

import (
	"testing"
	"time"
)

// farWorker takes messages one after the other behind a hop. The test is its clock.
type farWorker struct {
	o          *Outlet
	trip, take int64
	now, free  int64
	sent, done []int64 // of messages without an outcome: when they were sent, and when their outcomes come
}

func newFarWorker(trip, take time.Duration) *farWorker {
	w := &farWorker{o: NewHopOutlet(place{}, NewHop("B", Budgets{OutgoingHigh: 1}, nil), 0), trip: int64(trip), take: int64(take), now: 1e9}
	w.o.AdaptWindow()
	return w
}

// run has it work for a time, with as many messages under way as the window allows,
// and returns how many have got an outcome.
func (w *farWorker) run(d time.Duration) (n int) {
	for end := w.now + int64(d); ; n++ {
		for w.o.Window() > 0 {
			w.o.pending.Add(1)
			w.free = max(w.free, w.now+w.trip/2) + w.take
			w.sent, w.done = append(w.sent, w.now), append(w.done, w.free+w.trip/2)
		}
		if w.done[0] > end {
			w.now = end
			return n
		}
		w.now = w.done[0]
		w.o.adapt(w.sent[0], w.now, 1)
		w.o.done.Add(1)
		w.o.countDown(1, nil)
		w.sent, w.done = w.sent[1:], w.done[1:]
	}
}

// A fast receiver behind a next hop has always enough, a slow one holds little that
// others could take.
func TestPace(t *testing.T) {
	for _, c := range []struct {
		trip, take time.Duration
		most       int32
	}{
		{time.Millisecond, time.Second, leastWindow},
		{time.Millisecond, 10 * time.Millisecond, leastWindow},
		{20 * time.Millisecond, 10 * time.Millisecond, leastWindow},
		{time.Millisecond, 100 * time.Microsecond, 250},
		{20 * time.Millisecond, time.Millisecond, 64},
		{20 * time.Millisecond, 100 * time.Microsecond, 500},
		{time.Millisecond, 10 * time.Microsecond, hopWindow},
	} {
		w := newFarWorker(c.trip, c.take)
		w.run(2 * time.Second)
		n := w.run(2 * time.Second)
		if ideal := int(2 * time.Second / c.take); n < ideal*95/100 {
			t.Errorf("trip %v, %v for each: %d outcomes, ideal are %d", c.trip, c.take, n, ideal)
		}
		if got := w.o.window.Load(); got > c.most {
			t.Errorf("trip %v, %v for each: window %d, want at most %d", c.trip, c.take, got, c.most)
		}
	}
}

// A receiver that was fast and is slow now holds little soon.
func TestPace_SlowsDown(t *testing.T) {
	w := newFarWorker(time.Millisecond, 20*time.Microsecond)
	w.run(time.Second)
	before := w.o.window.Load()
	w.take = int64(10 * time.Millisecond)
	w.run(15 * time.Second)
	if after := w.o.window.Load(); before < 500 || after != leastWindow {
		t.Errorf("window %d, then %d", before, after)
	}
}

// A receiver may settle only when it has many messages. It gets them, and the window
// stays for as many.
func TestWiden(t *testing.T) {
	w := newFarWorker(time.Millisecond, 0)
	o := w.o
	const batch = 100
	for round, patience := range []int{batch / leastWindow, 0, 0} {
		for range patience {
			if o.pending.Add(o.Window()); !o.Widen() {
				t.Fatal("the window stays as it is")
			}
		}
		if o.pending.Add(o.Window()); o.Pending() < batch {
			t.Fatalf("round %d: %d messages under way", round, o.Pending())
		}
		w.now += int64(time.Second)
		for range batch {
			o.adapt(w.now-int64(time.Millisecond), w.now, 1)
			o.done.Add(1)
			o.countDown(1, nil)
		}
		if o.pending.Add(o.Window()); o.Widen() {
			t.Error("it grows although messages have come back")
		}
	}
}
