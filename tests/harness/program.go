package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/tests/harness/slow"
)

// IsQuickRun reports whether the run is limited to tests that need only Go. Package slow has the rule.
func IsQuickRun() bool { return testing.Short() && !slow.ToolsRequired() }

// SkipQuickRun leaves a test out of a quick run, because it needs more than Go or starts routers as processes.
func SkipQuickRun(t testing.TB, needs string) {
	t.Helper()
	if IsQuickRun() {
		t.Skipf(`needs %s; runs with "make %s", or with -short=false`, needs, MakeTarget(packageDir))
	}
}

// Missing ends a test that needs something that is not installed. It is slow.Missing, and adds to the summary of
// "make test-all".
func Missing(t testing.TB, what string) {
	t.Helper()
	SkipQuickRun(t, what)
	Summarize(t, "missing: "+what)
	slow.Missing(t, what)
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
