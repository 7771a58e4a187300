package guarantees

import (
	"iter"
	"maps"
	"slices"
)

// sortedKeys numbers the keys of a map in their order.
func sortedKeys[V any](m map[string]V) iter.Seq2[int, string] {
	return slices.All(slices.Sorted(maps.Keys(m)))
}
