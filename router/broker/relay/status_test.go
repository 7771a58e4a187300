package relay

import "testing"

// Every message from a broker passes here, so a valid header must not allocate.
func TestDeliveryCount(t *testing.T) {
	header := []byte("\x00\x53\x70\xc0\x07\x05\x41\x40\x40\x40\x52\x09")
	var count uint32
	if allocs := testing.AllocsPerRun(10, func() { count = deliveryCount(header) }); allocs != 0 || count != 9 {
		t.Errorf("got %d with %v allocations, want 9 with none", count, allocs)
	}
	for n := range header {
		if count := deliveryCount(header[:n]); count != 0 {
			t.Errorf("the first %d bytes give %d", n, count)
		}
	}
}
