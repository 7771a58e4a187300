package main

import (
	"debug/elf"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rs/zerolog"
)

//ci:cores
func TestMemoryLimitAllowsForTheExecutable(t *testing.T) {
	path := os.Getenv("SLUICE_BIN")
	if path == "" || runtime.GOOS != "linux" {
		t.Skip(`needs the ELF file of "make build" in SLUICE_BIN; runs with "make test-plain"`)
	}
	f, err := elf.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	var loaded uint64
	for _, p := range f.Progs {
		if p.Type == elf.PT_LOAD {
			loaded += p.Filesz
		}
	}
	if loaded == 0 || loaded/10*9 > executableBytes {
		t.Errorf("the executable loads %d bytes; raise executableBytes, or a small memoryLimit will be exceeded", loaded)
	}
}

func TestMemoryLimitOverridesEnvironment(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "40GiB")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct{ configured, want int64 }{{10 << 30, 9 << 30}, {0, initialMemoryLimit}} {
		limitMemory(zerolog.Nop(), c.configured, readHostMemory())
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestMemoryLimitAndTheHost(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	const gi = 1 << 30
	for _, c := range []struct {
		configured, container, machine, want int64
		warning                              string
	}{
		{0, 10 * gi, 40 * gi, 9 * gi, ""},
		{0, 80 * gi, 40 * gi, 27 * gi, ""},
		{0, 10 * gi, unlimited, 9 * gi, ""},
		{10 * gi, 10*gi - 1000, 40 * gi, 9 * gi, ""},
		{10 * gi, unlimited, unlimited, 9 * gi, ""},
		{80e6, unlimited, 40 * gi, 80e6 - executableBytes, ""},
		{64e6, unlimited, 40 * gi, 32e6, ""},
		{40e6, unlimited, 40 * gi, 20e6, "memoryLimit is below the supported minimum"},
		{0, 40e6, 40 * gi, 20e6, "container's memory limit is below"},
		{20 * gi, 10 * gi, 40 * gi, 18 * gi, "above the container's"},
		{50 * gi, 80 * gi, 40 * gi, 45 * gi, "above the machine's"},
	} {
		var log strings.Builder
		limitMemory(zerolog.New(&log).Level(zerolog.WarnLevel), c.configured, hostMemory{c.container, c.machine})
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
		if got := log.String(); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
			t.Errorf("%+v: the log has %q", c, got)
		}
	}
}

func TestMemoryHigh(t *testing.T) {
	for groups, want := range map[string]int64{
		"0::/a/b\n": 2000, "1:cpu:/\n0::/a/c\n": 1000, "0::/\n": unlimited, "0::/../a\n": unlimited, "": unlimited,
	} {
		got := memoryHigh(fstest.MapFS{
			"proc/self/cgroup":              {Data: []byte(groups)},
			"sys/fs/cgroup/a/memory.high":   {Data: []byte("2000\n")},
			"sys/fs/cgroup/a/b/memory.high": {Data: []byte("max\n")},
			"sys/fs/cgroup/a/c/memory.high": {Data: []byte("1000\n")},
		})
		if got != want {
			t.Errorf("%q: got %d, want %d", groups, got, want)
		}
	}
}
