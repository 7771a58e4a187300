package credit

import (
	"testing"
)

// The bursts of all addresses to one router stop at 16 MiB, and go on when outcomes arrive.
func TestBurstsToOneRouterAreBounded(t *testing.T) {
	const size = 512 << 10
	var router, other Router
	allows := func(r *Router) bool { n, _ := r.BurstLimit(far); return n > 0 }
	var sent []*Burst
	for range 100 {
		if allows(&router) {
			g := new(Burst)
			g.Charge(&router, size, size)
			sent = append(sent, g)
		}
	}
	if len(sent) != 32 {
		t.Fatalf("%d addresses have sent %d bytes each, want 32", len(sent), size)
	}
	if n, _ := router.BurstLimit(far); n != 0 {
		t.Errorf("%d more messages may go there", n)
	}
	if !allows(&other) {
		t.Error("a burst to another router is refused")
	}
	sent[0].Charge(&router, 0, 0)
	if !allows(&router) {
		t.Error("a burst is refused after another has had its outcomes")
	}
}
