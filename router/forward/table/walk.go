package table

import (
	"reflect"
	"slices"

	"sluice/router/forward"
)

// Walk is like All, for a caller that reads much of each address. It visits the addresses in the order in which they lie in
// memory. Their keys, counters and links were mostly allocated in the same order, so the processor can prefetch them.
func (t *Table) Walk(f func(*forward.Address)) {
	list := make([]*forward.Address, 0, t.Len())
	t.All(func(a *forward.Address) { list = append(list, a) })
	order := make([]uint64, len(list)) // 32 bits of the location above the index, because plain integers sort fastest
	for i, a := range list {
		order[i] = uint64(reflect.ValueOf(a).Pointer()>>8)<<32 | uint64(i)
	}
	slices.Sort(order)
	for _, o := range order {
		f(list[uint32(o)])
	}
}
