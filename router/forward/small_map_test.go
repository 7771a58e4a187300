package forward

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestSmallMap_BehavesLikeAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		m, want := new(smallMap[int, int]), map[int]int{}
		for step := range 8 {
			key := 1 + rng.IntN(3)
			if rng.IntN(2) == 0 {
				m.set(key, step)
				want[key] = step
			} else {
				m.delete(key)
				delete(want, key)
			}
			if got := maps.Collect(m.entries); !maps.Equal(got, want) || m.len() != len(want) {
				t.Fatalf("%v with length %d, want %v", got, m.len(), want)
			}
			for key := range 4 {
				_, has := want[key]
				if value, found := m.lookup(key); value != want[key] || found != has {
					t.Fatalf("key %d has %d, %v in %v", key, value, found, want)
				}
			}
		}
	}
}
