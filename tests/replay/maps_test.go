package main

import (
	"reflect"
	"strconv"
	"testing"
	"testing/synctest"
)

// The runtime has separate code for several kinds of key, and the overlay must make all of it hash alike. This test checks
// the overlay when tests/replay runs it, as "make test" does.
func TestMapsSurviveGrowth(t *testing.T) {
	type mixed struct {
		name string
		p    *int
	}
	check := func(t *testing.T) {
		checkGrowth(t, func(i int) uint16 { return uint16(i) })
		checkGrowth(t, func(i int) int32 { return int32(i) })
		checkGrowth(t, func(i int) int64 { return int64(i) })
		checkGrowth(t, func(i int) float64 { return float64(i) })
		checkGrowth(t, strconv.Itoa)
		checkGrowth(t, func(i int) *int { return &i })
		checkGrowth(t, func(int) chan int { return make(chan int) })
		checkGrowth(t, func(i int) [2]int32 { return [2]int32{1, int32(i)} })
		checkGrowth(t, func(i int) [40]int { return [40]int{i} }) // too large to be stored in the map itself
		checkGrowth(t, func(i int) [1]*int { return [1]*int{&i} })
		checkGrowth(t, func(i int) mixed { return mixed{"a", &i} })
		checkGrowth(t, func(i int) any { return []any{i, strconv.Itoa(i), &i}[i%3] })
	}
	check(t)
	synctest.Test(t, check)
}

// checkGrowth fills a map until its table has split, and then finds and deletes each key.
func checkGrowth[K comparable](t *testing.T, newKey func(int) K) {
	t.Helper()
	keys := make([]K, 3000)
	m := map[K]int{}
	for i := range keys {
		keys[i] = newKey(i)
		m[keys[i]] = i + 1
	}
	for i, key := range keys {
		reflected := reflect.ValueOf(m).MapIndex(reflect.ValueOf(&key).Elem())
		if m[key] != i+1 || !reflected.IsValid() {
			t.Errorf("%T has lost key %d", m, i)
			return
		}
		delete(m, key)
	}
	if len(m) != 0 {
		t.Errorf("%T has %d keys that cannot be deleted", m, len(m))
	}
}
