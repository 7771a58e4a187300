package slow

import (
	"os"
	"testing"
)

// Test marks a test that takes more than about a second.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() && os.Getenv("SLUICE_SLOW") == "" {
		t.Skip("slow; runs without -short, or with SLUICE_SLOW=1")
	}
}

// UnderRace marks a test that takes more than about a second only with the race detector.
func UnderRace(t testing.TB) {
	t.Helper()
	if race {
		Test(t)
	}
}

// Bulk marks a test that repeats the code paths of other tests with so much data that it takes minutes with the race
// detector.
func Bulk(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("moves much data; runs without -short")
	}
}
