package heaptarget

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func TestHeapTargetFollowsCollections(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(smallHeapPercent))
	defer Tune(func() (int64, uint64) { return 2 * smallHeap, 0 })()
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for range 1000 { // the tuner runs in a goroutine of the runtime
		runtime.GC()
		if metrics.Read(percent); percent[0].Value.Uint64() < smallHeapPercent {
			return
		}
	}
	t.Errorf("a large heap may still grow by %d%%", percent[0].Value.Uint64())
}

func TestHeapPercent(t *testing.T) {
	for liveMiB, want := range map[int64]int{8: 200, 40: 100, 64: 100, 65: 40, 1000: 40} {
		if got := heapPercent(liveMiB << 20); got != want {
			t.Errorf("%d MiB may grow by %d %%, want %d %%", liveMiB, got, want)
		}
	}
}
