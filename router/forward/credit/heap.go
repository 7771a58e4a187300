package credit

import "sluice/router/forward/internal/indexed"

// A heap holds the ledgers of routers that want credit, the next one first: that with the
// highest priority, and among equals that which has had least.
type heap struct{ indexed.Heap[*ledgerHere] }

func (h *heap) first() *ledgerHere {
	a, _, _ := h.First()
	return a
}

// fix puts a where it belongs now: nowhere, if it wants nothing or is silent.
func (h *heap) fix(a *ledgerHere) {
	if a.want == 0 || a.presence == silent {
		h.Remove(&a.at)
		return
	}
	h.Put(a, &a.at, indexed.Key{-int64(a.priority), a.turn})
}
