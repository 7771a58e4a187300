package main

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/rs/zerolog"

	"sluice/cmd/internal/command"
	"sluice/router/control/schema"
)

// goShare is the part of the memory limit that the Go heap may use. The rest is
// for what the runtime does not count: kernel buffers, the binary, fragments.
const goShare = 0.9

// executableBytes is how much of the executable becomes resident, and a margin, since the runtime's limit is soft.
// Together that is nine tenths of its loaded size.
const executableBytes = 33_000_000

// initialMemoryLimit is GOMEMLIMIT as the runtime has parsed it.
var initialMemoryLimit = debug.SetMemoryLimit(-1)

// unlimited is a limit that is absent or unknown.
const unlimited int64 = math.MaxInt64

// hostMemory is what the process can get, in bytes.
type hostMemory struct{ container, machine int64 }

func readHostMemory() hostMemory {
	known := func(bytes uint64, err error) int64 {
		if err != nil || bytes == 0 || bytes > 1<<62 {
			return unlimited
		}
		return int64(bytes)
	}
	return hostMemory{
		container: min(known(memlimit.FromCgroup()), memoryHigh(os.DirFS("/"))),
		machine:   known(memlimit.FromSystem()),
	}
}

// memoryHigh returns the lowest memory.high of the process's cgroup and its parents, which memlimit does not read.
// Above it, the kernel throttles the process.
func memoryHigh(root fs.FS) int64 {
	const mount = "sys/fs/cgroup"
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // a missing file sets no limit
	_, group, _ := strings.Cut("\n"+string(groups), "\n0::")
	group, _, _ = strings.Cut(group, "\n")
	lowest := unlimited
	for dir := path.Join(mount, group); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
		text, _ := fs.ReadFile(root, dir+"/memory.high")
		if bytes, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && bytes > 0 {
			lowest = min(lowest, bytes)
		}
	}
	return lowest
}

// limitMemory tells the Go runtime how much memory there is: router.memoryLimit, or else
// GOMEMLIMIT, the limit of the container, or three quarters of what the machine has. A router
// without a configured limit asks the runtime.
func limitMemory(log zerolog.Logger, limit int64, host hostMemory) {
	level := zerolog.InfoLevel
	switch {
	case limit != 0:
		host.checkLimit(log, "memoryLimit", limit)
	case os.Getenv("GOMEMLIMIT") != "":
		host.checkLimit(log, "GOMEMLIMIT", initialMemoryLimit)
		debug.SetMemoryLimit(initialMemoryLimit) // a reload may have removed memoryLimit
		return
	case host.container < host.machine:
		limit = host.container
		host.checkLimit(log, "the container's memory limit", limit)
	case host.machine != unlimited:
		limit, level = host.machine/4*3, zerolog.DebugLevel // as everywhere
	default:
		log.Warn().Msg("the router has no memory limit, because it cannot find out how much memory this machine has; " +
			"set memoryLimit in the router section")
		return
	}
	debug.SetMemoryLimit(min(int64(float64(limit)*goShare), max(limit-executableBytes, limit/2)))
	log.WithLevel(level).Str("limit", schema.FormatBytes(limit)).Msg("memory is limited")
}

func (h hostMemory) checkLimit(log zerolog.Logger, setting string, limit int64) {
	if text := command.LowMemory(setting, limit); text != "" {
		log.Warn().Str("limit", schema.FormatBytes(limit)).Msg(text)
	}
	owner, available := "machine", h.machine
	if h.container < h.machine {
		owner, available = "container", h.container
	}
	// The kernel rounds a cgroup's limit down to whole pages.
	if limit != unlimited && limit-available >= int64(os.Getpagesize()) {
		log.Warn().Str("limit", schema.FormatBytes(limit)).Str("available", schema.FormatBytes(available)).
			Msgf("%s is above the %s's memory, so the router may be killed before it slows senders down; "+
				"lower or remove it", setting, owner)
	}
}
