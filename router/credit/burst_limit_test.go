package credit

import (
	"sync/atomic"
	"testing"
)

// The bursts of all addresses to one router stop at 16 MiB, and go on when outcomes arrive.
func TestBurstsToOneRouterAreBounded(t *testing.T) {
	const size = 512 << 10
	var router, other Router
	ledgerTo := func(r *Router) *LedgerThere { return &LedgerThere{router: r, load: new(atomic.Uint32)} }
	var sent []*LedgerThere
	for range 100 {
		if g := ledgerTo(&router); g.AllowsBurst(size) {
			g.ChargeBurst(size, size)
			sent = append(sent, g)
		}
	}
	if len(sent) != 32 {
		t.Fatalf("%d addresses have sent %d bytes each, want 32", len(sent), size)
	}
	if n, _ := router.BurstLimit(far); n != 0 {
		t.Errorf("%d more messages may go there", n)
	}
	if !ledgerTo(&other).AllowsBurst(size) {
		t.Error("a burst to another router is refused")
	}
	sent[0].ChargeBurst(0, 0)
	if !ledgerTo(&router).AllowsBurst(size) {
		t.Error("a burst is refused after another has had its outcomes")
	}
}
