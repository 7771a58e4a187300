package guarantees

import (
	"iter"
	"maps"
	"slices"
	"testing"
)

// onDiagonal skips, with -short, a cell of a matrix unless the sum of its coordinates is a multiple of n. If one dimension has
// at least n values, every combination of the other dimensions still runs.
func onDiagonal(t *testing.T, n int, coordinates ...int) {
	t.Helper()
	sum := 0
	for _, c := range coordinates {
		sum += c
	}
	if testing.Short() && sum%n != 0 {
		t.Skipf(`a quick run has one in %d cells; "make test-all" has all`, n)
	}
}

// sortedKeys numbers the keys of a map in their order.
func sortedKeys[V any](m map[string]V) iter.Seq2[int, string] {
	return slices.All(slices.Sorted(maps.Keys(m)))
}
