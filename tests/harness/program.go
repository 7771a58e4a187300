package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Missing ends a test that needs something that is not installed. It is skipped, but where CI wants all that is a failure.
func Missing(t testing.TB, what string) {
	t.Helper()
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
