package management

import (
	"strconv"
	"strings"
)

// poolKind is the pools of buffers. What the schema says of the lists that threads
// have there is null: here all use the same pools.
func (d *Desk) poolKind() *kind {
	return listedKind("allocator", d.router.Pools, func(p *Pool) string { return "allocator/" + poolName(p.Size) }, func(p *Pool) map[string]any {
		return map[string]any{"typeName": poolName(p.Size), "typeSize": small(int64(p.Size)), "totalAllocFromHeap": small(p.Made), "heldByThreads": small(p.InUse)}
	})
}

// poolName names a pool by the size of its buffers, so that names sort by size.
func poolName(size int) string {
	digits := strconv.Itoa(size)
	return "buffer_" + strings.Repeat("0", max(0, 6-len(digits))) + digits
}
