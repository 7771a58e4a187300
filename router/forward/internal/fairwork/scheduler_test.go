package fairwork

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"sluice/buffers"
)

// A connection gets no more steps for having more jobs, or longer turns.
func TestEqualShares(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // one worker
	synctest.Test(t, func(t *testing.T) {
		var s Scheduler
		var greedy, modest buffers.Holder
		end := time.Now().Add(time.Second)
		var repeat func(h *buffers.Holder, steps int)
		repeat = func(h *buffers.Holder, steps int) {
			s.Schedule(h, func() int {
				if time.Now().Before(end) {
					repeat(h, steps)
				}
				return steps
			})
		}
		for range 10 {
			repeat(&greedy, QuantumSteps)
		}
		repeat(&modest, QuantumSteps/10)
		time.Sleep(2 * time.Second)
		half := int64(time.Second / stepTime / 2)
		for _, steps := range []int64{greedy.Steps(), modest.Steps()} {
			if steps < half*95/100 || steps > half*105/100 {
				t.Errorf("a connection had %d steps, want about %d", steps, half)
			}
		}
	})
}
