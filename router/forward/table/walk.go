package table

import (
	"cmp"
	"reflect"
	"slices"

	"sluice/router/forward"
)

// Walk is like All, for a caller that reads much of each address. It visits the addresses in the order in which they lie in
// memory. Their keys, counters and links were mostly allocated in the same order, so the processor can prefetch them.
func (t *Table) Walk(f func(*forward.Address)) {
	list := make([]*forward.Address, 0, t.Len())
	t.All(func(a *forward.Address) { list = append(list, a) })
	place := func(a *forward.Address) uintptr { return reflect.ValueOf(a).Pointer() }
	slices.SortFunc(list, func(a, b *forward.Address) int { return cmp.Compare(place(a), place(b)) })
	for _, a := range list {
		f(a)
	}
}
