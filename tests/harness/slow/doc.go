// Package slow decides which tests a run includes.
//
// A run with -short is quick: it needs only Go, and leaves out the slow tests. In a test binary that links this package,
// -short is the default, so that plain "go test ./..." works everywhere. A run turns the default off with -short=false, as
// the Makefile and tests/replay do, by selecting tests with -run, -bench or -fuzz, or with SLUICE_FULL=1.
//
// The make targets that need more than Go set SLUICE_BIN. Tests that need a tool then run even with -short, and fail if the
// tool is missing. Without SLUICE_BIN, a missing tool skips its tests.
//
// A test that takes too long for a quick run says so with one of these marks. "make test-race" sets SLUICE_SLOW=1.
//
//	             make test   race run of CI   make test-race
//	Test         skipped     skipped          runs
//	UnderRace    runs        skipped          runs
//	Matrix       a sample    a sample         a sample
//	Diagonal     a sample    a sample         a sample
//	Bulk         skipped     skipped          skipped
//
// CI runs all of them without the race detector, and "make race" runs all with it. Try to make a test cheaper before
// you mark it.
package slow
