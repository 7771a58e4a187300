package indexed

import (
	"math/rand/v2"
	"testing"
)

// After any changes, the collections agree with a search through all members.
func TestAgainstSearch(t *testing.T) {
	type member struct {
		inHeap, inSet int32
		key           Key
		since         int
		present       bool
	}
	var (
		heap    Heap[*member]
		set     Set[*member]
		backlog Backlog
		members [50]member
	)
	rng := rand.New(rand.NewPCG(1, 2))
	for step := range 5000 {
		m, key := &members[rng.IntN(len(members))], Key{rng.Int64N(Priorities), 1 + rng.Int64N(3)}
		if m.present {
			backlog.Count(int(m.key[1]), uint8(m.key[0]), -1)
		}
		if !m.present || key != m.key {
			m.key, m.since = key, step
		}
		if m.present = rng.IntN(3) > 0; m.present {
			heap.Put(m, &m.inHeap, key)
			backlog.Count(int(key[1]), uint8(key[0]), 1)
		} else {
			heap.Remove(&m.inHeap)
		}
		set.Put(m, &m.inSet, m.present)

		var first *member
		var n, low, messages, priority int
		rank := func(m *member) int { return int(m.key[0])<<40 + int(m.key[1])<<20 + m.since }
		for i := range members {
			if m := &members[i]; m.present {
				n, messages, priority = n+1, messages+int(m.key[1]), max(priority, int(m.key[0]))
				if m.key[0] <= key[0] {
					low++
				}
				if first == nil || rank(m) < rank(first) {
					first = m
				}
				if heap.Key(m.inHeap) != m.key || set.At(int(m.inSet-1)) != m {
					t.Fatalf("step %d: a position is wrong", step)
				}
			}
		}
		if got, _, _ := heap.First(); got != first || heap.Len() != n || set.Len() != n {
			t.Fatalf("step %d: first %+v of %d and %d, want %+v of %d", step, got, heap.Len(), set.Len(), first, n)
		}
		for m := range heap.UpTo(key[0]) {
			if low--; m.key[0] > key[0] {
				t.Fatalf("step %d: key %v is above %d", step, m.key, key[0])
			}
		}
		if low != 0 {
			t.Fatalf("step %d: %d members up to %d are missing", step, low, key[0])
		}
		if backlog.Messages != messages || int(backlog.Priority()) != priority {
			t.Fatalf("step %d: backlog %+v, want %d messages of priority %d", step, backlog, messages, priority)
		}
	}
	for m := range set.All {
		set.Put(m, &m.inSet, false)
	}
	if set.Len() != 0 {
		t.Errorf("%d members are left", set.Len())
	}
}
