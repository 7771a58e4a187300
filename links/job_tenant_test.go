package links

import (
	"math"
	"testing"
)

// Whatever a confined edge router states, its job stays in the tenant that it has logged in to. No peer can lower a depth.
func TestTenantDepthCannotBeLowered(t *testing.T) {
	confined := &Peer{InTenant: true}
	for stated, want := range map[uint64]int{0: 1, 1: 2, 2: 2, 1 << 63: 2, math.MaxUint64: 2} {
		job := new(Delivery).Job()
		job.RaiseTenantDepth(confined.depthFrom(stated))
		job.RaiseTenantDepth(new(Peer).depthFrom(0))
		job.RaiseTenantDepth(new(Peer).depthFrom(1))
		if got := job.TenantDepth(); got != want || confined.depthFrom(stated) < 1 {
			t.Errorf("stated %d: got the depth %d, want %d", stated, got, want)
		}
	}
}
