package heaptarget

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync/atomic"
)

const (
	// smallHeap is the live size below which the heap may triple before it is collected, rather than double. That costs
	// little memory, and saves a router that has just started from frequent collections.
	smallHeap        = 16 << 20 // bytes
	smallHeapPercent = 200
	// largeHeap is the live size above which the heap may grow by only two fifths. That costs little CPU time: such a heap
	// consists either of messages, which the collector does not scan, or of many links and addresses, whose traffic
	// causes little garbage.
	largeHeap        = 64 << 20 // bytes
	largeHeapPercent = 40
	usualHeapPercent = 100
)

// A tuner sets the garbage collector's target after each collection. A timer would be too late: a heap can grow
// tenfold within a second.
type tuner struct {
	live    func() (bytes int64, collections uint64)
	percent int // the GC percentage that was last set; 0 before the first collection
	stopped atomic.Bool
}

// Tune starts a tuner, unless the user has set GOGC. The function live measures the live heap.
func Tune(live func() (bytes int64, collections uint64)) (stop func()) {
	t := &tuner{live: live}
	if os.Getenv("GOGC") == "" {
		t.awaitCollection()
	}
	return func() { t.stopped.Store(true) }
}

func (t *tuner) awaitCollection() {
	runtime.AddCleanup(new(*byte), (*tuner).collected, t) // an object with a pointer shares its allocation with no other
}

func (t *tuner) collected() {
	if t.stopped.Load() {
		return
	}
	live, _ := t.live()
	if percent := heapPercent(live); percent != t.percent {
		t.percent = percent
		debug.SetGCPercent(percent)
	}
	t.awaitCollection()
}

// heapPercent returns the percentage by which the heap may grow until the next collection, given the live bytes.
func heapPercent(live int64) int {
	switch {
	case live < smallHeap:
		return smallHeapPercent
	case live > largeHeap:
		return largeHeapPercent
	}
	return usualHeapPercent
}
