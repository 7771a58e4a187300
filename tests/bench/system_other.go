//go:build !linux

package main

import (
	"math"
	"time"
)

// Limits and CPU times are unknown here, like the figures from /proc.

func descriptorLimit() int { return math.MaxInt }

func cpuClock(int) time.Duration { return 0 }

func sleepPrecisely(d time.Duration) { time.Sleep(d) }
