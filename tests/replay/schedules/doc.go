// Schedules runs the fake-time tests of one test binary under several seeds, a process per seed, on all cores.
// "make schedules" passes it to "go test -exec", so each package is compiled and linked once:
//
//	schedules [-n COUNT] BINARY [TEST FLAGS]
//
// The seeds count up from $SEED. It selects the tests that reach synctest.Test in the sources of the current directory,
// unless the test flags include -test.run.
package main
