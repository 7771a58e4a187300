package rig

import "testing"

// MissedTarget reports that a time, a rate or resident memory missed its target.
// These depend on what else the machine does, so they fail a test only at full
// size ("make pressure"). The caller also asserts an event or a router counter.
func MissedTarget(t testing.TB, format string, args ...any) {
	t.Helper()
	if Full {
		t.Errorf(format, args...)
	} else {
		Report(t, "missed target: "+format, args...)
	}
}

// Parallel runs a test in parallel with others, except at full size, where they
// would disturb its measurements.
func Parallel(t *testing.T) {
	if !Full {
		t.Parallel()
	}
}
