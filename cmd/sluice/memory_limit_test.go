package main

import (
	"runtime/debug"
	"testing"

	"github.com/rs/zerolog"
)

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
