package main

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// descriptorLimit returns the hard limit on open files.
func descriptorLimit() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt
	}
	return int(min(limit.Max, math.MaxInt))
}

// cpuClock returns the CPU time of a process, or 0 if it is unknown.
func cpuClock(pid int) time.Duration {
	var ts unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|2), &ts) != nil { // see clock_getcpuclockid(3)
		return 0
	}
	return time.Duration(ts.Nano())
}

// sleepPrecisely can sleep for less than a millisecond.
func sleepPrecisely(d time.Duration) {
	timeout := unix.NsecToTimeval(int64(d))
	_, _ = unix.Select(0, nil, nil, nil, &timeout)
}
