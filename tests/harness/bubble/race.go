//go:build race

package bubble

import "runtime"

// With the race detector, Go 1.26 crashes now and then when two goroutines of a bubble look at timers at the same
// moment: the runtime has one race context for all timers of the bubble. So they take turns. Races are found all the same,
// because the detector asks what has happened before what, and not what happens at once.
func init() {
	runtime.GOMAXPROCS(1)
	racing = true
}
