package heaptarget

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync/atomic"

	"sluice/buffers"
)

const (
	// smallHeap is the size up to which the heap may grow to three times of what is in use before it is collected, and not
	// just to twice: that is a few MiB, and a router that has just started has other things to do.
	smallHeap        = 16 << 20 // bytes
	smallHeapPercent = 200
	// largeHeap is the size from which the heap may grow by half only, if most of it are messages. The collector does
	// not look into them, so that they cost it little, however often it comes.
	largeHeap        = 64 << 20 // bytes
	largeHeapPercent = 50
	usualHeapPercent = 100
)

// A tuner sets the garbage collector's target after each collection. A timer would be too late: a heap can grow
// tenfold within a second.
type tuner struct {
	live    func() (bytes int64, collections uint64)
	percent int // that it has set; 0 before the first collection
	stopped atomic.Bool
}

// Tune starts a tuner, unless the user has set GOGC. Live measures the heap.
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
	if percent := heapPercent(live, buffers.InUse()+buffers.Pooled()); percent != t.percent {
		t.percent = percent
		debug.SetGCPercent(percent)
	}
	t.awaitCollection()
}

// heapPercent is by how much the heap may grow until it is collected, while so much is in use, and
// so much of it by messages.
func heapPercent(live, messages int64) int {
	switch {
	case live < smallHeap:
		return smallHeapPercent
	case live > largeHeap && messages > live/2:
		return largeHeapPercent
	}
	return usualHeapPercent
}
