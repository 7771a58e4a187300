package admincmd

import (
	"testing"
	"time"
)

func TestInterval(t *testing.T) {
	for in, want := range map[string]time.Duration{"true": 2 * time.Second, "5": 5 * time.Second, "0.5": time.Second / 2, "1m": time.Minute, "100ms": 100 * time.Millisecond} {
		if got, err := parseInterval(in); err != nil || got != want {
			t.Errorf("%s: %v, %v", in, got, err)
		}
	}
	for _, in := range []string{"soon", "0", "-1", "10ms", "48h", "", "NaN", "1e300"} {
		if d, err := parseInterval(in); err == nil {
			t.Errorf("%s: %v", in, d)
		}
	}
}
