package table

import (
	"unsafe"

	"sluice/router/address"
	"sluice/router/forward"
)

// hooks returns the hooks for a new address, with the shard locked. The address shares them with the previous address of the
// shard if they are the same, which they are unless a hook of the table has been set in between. At an edge router, they
// also differ between mobile and other addresses.
func (t *Table) hooks(s *shard, name address.Address) *forward.Hooks {
	h := forward.Hooks{
		Receivers: t.Receivers, Senders: t.Senders, Beyond: t.beyond(name), Exchange: t.Exchange, Stalled: t.Stalled, Active: &s.active,
	}
	if s.lastHooks == nil || !identical(s.lastHooks, &h) {
		s.lastHooks = new(h)
	}
	return s.lastHooks
}

// identical compares the memory of a and b, because Go cannot compare functions. Hooks consists only of pointers.
func identical(a, b *forward.Hooks) bool {
	type memory [unsafe.Sizeof(*a)]byte
	return *(*memory)(unsafe.Pointer(a)) == *(*memory)(unsafe.Pointer(b)) //nolint:gosec // both have the size of memory
}
