package links

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Merging gives the order of a stable sort, however the items arrive.
func TestMergeTail(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var queue, want []queuedCopy
	for range 200 {
		sorted := len(queue)
		for range random.IntN(40) {
			it := queuedCopy{c: new(Copy), priority: uint8(random.IntN(3)), start: 1 + random.Int64N(20)}
			queue, want = append(queue, it), append(want, it)
		}
		mergeTail(queue, sorted)
		slices.SortStableFunc(want, compareItems)
		if !slices.EqualFunc(queue, want, func(a, b queuedCopy) bool { return a.c == b.c }) {
			t.Fatalf("the order is wrong after %d items have joined %d", len(queue)-sorted, sorted)
		}
	}
}

// The offers of many queues take turns of several jobs. Other flows alternate message by message.
func TestSortQueue_OffersTakeLongerTurns(t *testing.T) {
	for name, c := range map[string]struct {
		heir  *heir
		turns []int
	}{
		"offers":      {new(heir), []int{4, 4, 2, 2}},
		"other flows": {nil, []int{1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}},
	} {
		s := new(Sender)
		for range 2 {
			outlet := &Outlet{hop: &Hop{heir: c.heir}, address: new(someAddress)}
			for range 6 {
				job := sentCopy()
				job.outlet, job.n, job.ofShare = outlet, 1, true
				job.d.n, job.d.largest, job.d.address = 2, 1024, outlet.address
				s.taken = append(s.taken, queuedCopy{c: job})
			}
		}
		s.sortQueue()
		var turns []int
		for i, it := range s.taken {
			if i == 0 || it.c.outlet != s.taken[i-1].c.outlet {
				turns = append(turns, 0)
			}
			turns[len(turns)-1]++
		}
		if !slices.Equal(turns, c.turns) {
			t.Errorf("%s: turns of %v messages, want %v", name, turns, c.turns)
		}
	}
}

type someAddress struct{ Address }
