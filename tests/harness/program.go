package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// IsQuickRun reports whether the tests run under a plain "go test -short". The make targets that run processes and other
// products with -short name the router's binary in SLUICE_BIN.
func IsQuickRun() bool { return testing.Short() && os.Getenv("SLUICE_BIN") == "" }

// SkipQuickRun leaves a test out of a quick run, because it needs more than Go or starts routers as processes.
func SkipQuickRun(t testing.TB, needs string) {
	t.Helper()
	if IsQuickRun() {
		t.Skipf("needs %s; runs without -short, or with SLUICE_BIN", needs)
	}
}

// Missing ends a test that needs something that is not installed. The test is skipped, or fails if CI is set. A quick run
// needs only Go, and always skips it.
func Missing(t testing.TB, what string) {
	t.Helper()
	SkipQuickRun(t, what)
	Summarize(t, "missing: "+what)
	if os.Getenv("CI") != "" {
		t.Fatalf("%s is missing; see make test-deps", what)
	}
	t.Skipf("%s is missing; see make test-deps", what)
}

// Program returns the program of a Go module of its own, which is in a folder below Root. It is built once for a test process. Its
// libraries are not fetched here: "make test-deps" does that.
func Program(t testing.TB, module string) string {
	t.Helper()
	SkipQuickRun(t, "the program in "+module)
	path, err := once(module, func(path string) *exec.Cmd {
		cmd := exec.Command("go", "build", "-o", path, ".")
		cmd.Dir, cmd.Env = filepath.Join(Root(), module), append(os.Environ(), "GOPROXY=off")
		return cmd
	})
	if err != nil {
		if !strings.Contains(err.Error(), "GOPROXY=off") {
			t.Fatal(err)
		}
		t.Log(err)
		Missing(t, "a library of "+module)
	}
	return path
}
