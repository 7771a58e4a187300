// Replay is "go test" with a seeded scheduler, so that tests in fake time replay exactly:
//
//	SEED=7 go run ./tests/replay ./tests/e2e -run TestQuota
//
// Inside a bubble of testing/synctest, the seed and the test's name decide which goroutine runs next, where a goroutine
// yields before taking a lock, the order of select cases, simultaneous timers and maps, and all random numbers. A test that
// fails prints the command that replays it. A seed reproduces a run only with the same commit, Go version, architecture and
// build flags.
//
//	SEED               any text; 1 by default. If it is empty, Go schedules as usual, on all cores.
//	GO                 the go command, as in "make test GO=/path/to/go"
//	SEED_REQUIRED=1    makes it an error if the seeded scheduler cannot be applied; .ci/stages sets it
//	SEED_ORIGIN        set by a test: the routers' first serial number; credit ledgers then start at random serials
//	SEED_TRACE=1       prints a hash of each bubble's writes to in-memory connections (with -v)
//	SEED_TRACE=writes  prints every write, so that diff shows where two runs diverge
//
// The scheduler is an overlay of edited copies of the installed Go's sources, made in a temporary directory for each run.
// It makes crypto/rand predictable, so nothing but tests may be built with it. Where it cannot be applied, replay says so
// and runs the tests without it, unless SEED_REQUIRED is set.
//
// Seeded tests run on one core, and never yield between atomic operations. Real sockets do not replay.
package main
