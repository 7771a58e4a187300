package slow

import (
	"os"
	"testing"
)

// Test marks a test that takes more than about a second.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() && os.Getenv("SLUICE_SLOW") == "" {
		t.Skip(`slow; runs with "make test-all", or with -short=false`)
	}
}

// UnderRace marks a test that takes more than about a second only with the race detector.
func UnderRace(t testing.TB) {
	t.Helper()
	if Race {
		Test(t)
	}
}

// Bulk marks a test that repeats the code paths of other tests with so much data that it takes minutes with the race
// detector.
func Bulk(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(`very slow; runs with "make test-all", or with -short=false`)
	}
}

// ToolsRequired reports whether the run must have every tool that its tests use. The make targets that need more than Go
// say so by naming the router's binary in SLUICE_BIN.
func ToolsRequired() bool { return os.Getenv("SLUICE_BIN") != "" }

// Missing ends a test that needs something that is not installed. The test fails if tools are required, and is otherwise
// skipped.
func Missing(t testing.TB, what string) {
	t.Helper()
	if ToolsRequired() {
		t.Fatalf("%s is missing; see make test-deps", what)
	}
	t.Skipf("%s is missing; see make test-deps", what)
}
