package harness

import (
	"os"
	"testing"
)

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

// WaitHeap fails a test unless the live heap comes down to limit bytes. A single
// sample would include whatever the router is working on at that moment.
// Like all checks of real memory, it applies only in "make pressure".
func (b *Binary) WaitHeap(t testing.TB, limit int64) {
	t.Helper()
	if os.Getenv("SLUICE_FULL") == "" {
		return
	}
	var heap int64
	if !Eventually(Patience, func() bool { heap = b.LiveHeap(); return heap <= limit }) {
		t.Errorf("the router at %s keeps %d bytes on its heap, want at most %d", b.Addr(), heap, limit)
	}
}

// Allocated returns the bytes that the router has allocated so far, freed or not.
// Unlike CPU time, this measure of work does not depend on the machine's load.
func (b *Binary) Allocated() float64 {
	b.t.Helper()
	return b.Metric("go_memstats_alloc_bytes_total")
}
