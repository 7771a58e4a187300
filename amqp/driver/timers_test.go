package driver

import (
	"testing"
	"time"
)

func TestTimersShareWakeUpsAndAreNeverLate(t *testing.T) {
	for _, wait := range []time.Duration{50 * time.Millisecond, time.Second, 15 * time.Second} {
		instants := map[time.Time]bool{}
		for i := range int64(1000) {
			from := time.Unix(1e9, i*999_983)
			at := aligned(from, wait)
			if got := at.Sub(from); got > wait || got < wait*9/10 {
				t.Fatalf("a wait of %v became %v", wait, got)
			}
			instants[at] = true
		}
		if wait >= time.Second && len(instants) > 10 || wait >= 5*time.Second && len(instants) > 2 {
			t.Errorf("%v: %d wake-ups in a second", wait, len(instants))
		}
	}
}
