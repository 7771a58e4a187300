package credit

import (
	"testing"

	"sluice/buffers"
)

func TestBurstLimit_OnlyOnLongPaths(t *testing.T) {
	var r Router
	if messages, bytes := r.BurstLimit(buffers.LongRTT - 1); messages != 0 || bytes != 0 {
		t.Errorf("a short path allows %d messages of %d bytes", messages, bytes)
	}
	if messages, bytes := r.BurstLimit(buffers.LongRTT); messages != burstMessages || bytes != burstBytes {
		t.Errorf("a long path allows %d messages of %d bytes", messages, bytes)
	}
}

// A router stays responsive while it finishes messages, or has none.
func TestBurst_Responsive(t *testing.T) {
	var r Router
	var b Burst
	for i, step := range []struct {
		now        int64
		done, load uint32
		want       bool
	}{
		{1, 0, 1, true},
		{leastPatience, 0, 1, true},
		{leastPatience + 1, 0, 1, false},
		{2 * leastPatience, 0, 0, true},
		{3 * leastPatience, 0, 1, false},
		{3 * leastPatience, 1, 1, true},
	} {
		if got := b.Responsive(&r, step.now, 0, step.done, step.load); got != step.want {
			t.Errorf("step %d: got %v", i, got)
		}
	}
}
