package main

import (
	"debug/elf"
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/rs/zerolog"
)

func TestMemoryLimitAllowsForTheExecutable(t *testing.T) {
	path := os.Getenv("SLUICE_BIN")
	if path == "" || runtime.GOOS != "linux" {
		t.Skip(`needs the ELF file of "make build" in SLUICE_BIN`)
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
		limitMemory(zerolog.Nop(), c.configured)
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
