package main

import (
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/rs/zerolog"

	"sluice/router/control/schema"
)

// goShare is the part of the memory limit that the Go heap may use. The rest is
// for what the runtime does not count: kernel buffers, the binary, fragments.
const goShare = 0.9

// executableBytes is how much of the executable becomes resident, and a margin, since the runtime's limit is soft.
// Together that is nine tenths of its loaded size.
const executableBytes = 28_900_000

// initialMemoryLimit is GOMEMLIMIT as the runtime has parsed it.
var initialMemoryLimit = debug.SetMemoryLimit(-1)

// limitMemory tells the Go runtime how much memory there is: router.memoryLimit, or else
// GOMEMLIMIT, the limit of the container, or three quarters of what the machine has. A router
// without a configured limit asks the runtime.
func limitMemory(log zerolog.Logger, limit int64) {
	level := zerolog.InfoLevel
	if limit == 0 && os.Getenv("GOMEMLIMIT") != "" {
		debug.SetMemoryLimit(initialMemoryLimit) // a reload may have removed memoryLimit
		return
	}
	if limit == 0 {
		container, err := memlimit.FromCgroup()
		if limit = int64(container); err != nil || container == 0 || container > 1<<62 {
			machine, err := memlimit.FromSystem()
			if err != nil {
				log.Warn().Msg("the router has no memory limit, because it cannot find out how much memory this machine has; set memoryLimit in the router section")
				return
			}
			limit, level = int64(machine/4*3), zerolog.DebugLevel // as everywhere
		}
	}
	debug.SetMemoryLimit(min(int64(float64(limit)*goShare), max(limit-executableBytes, limit/2)))
	log.WithLevel(level).Str("limit", schema.FormatBytes(limit)).Msg("memory is limited")
}
