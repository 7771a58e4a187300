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
	const mib = 1 << 20
	for name, tt := range map[string]struct {
		live, messages int64 // MiB
		want           int
	}{
		"a router that does little":         {8, 4, 200},
		"many messages":                     {100, 80, 50},
		"many connections and few messages": {100, 40, 100},
		"of middle size":                    {40, 39, 100},
	} {
		if got := heapPercent(tt.live*mib, tt.messages*mib); got != tt.want {
			t.Errorf("%s: %d %%, want %d %%", name, got, tt.want)
		}
	}
}
