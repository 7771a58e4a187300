package harness

import "testing"

// CheckBuffers fails a test if the router counts more than limit bytes in message buffers.
func (b *Binary) CheckBuffers(t testing.TB, limit int64) {
	t.Helper()
	if n := int64(b.Metric("sluice_buffer_bytes")); n > limit {
		t.Errorf("the router at %s has %d bytes in buffers, want at most %d: %v", b.Addr(), n, limit, b.Staged())
	}
}

// LiveHeap returns the bytes on the heap after garbage collection. Unlike RSS it
// does not depend on the collector's timing. It requires the option Profiled.
func (b *Binary) LiveHeap() int64 {
	b.t.Helper()
	b.Collect()
	return int64(b.Metric("go_memstats_heap_alloc_bytes"))
}
