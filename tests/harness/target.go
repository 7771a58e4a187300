package harness

import (
	"os"
	"path/filepath"
	"strings"
)

// packageDir is the folder of the package under test, relative to Root.
var packageDir = func() string {
	dir, _ := os.Getwd()
	dir, _ = filepath.Rel(root, dir)
	return filepath.ToSlash(dir)
}()

// MakeTarget returns the make target that runs the tests in a folder with the tools that they need. tests/tooling checks
// it against the Makefile.
func MakeTarget(dir string) string {
	switch strings.TrimPrefix(dir, "tests/") {
	case "compat":
		return "compat"
	case "platforms":
		return "test-platforms"
	case "manage", "mesh", "pressure":
		return "test-load"
	case "access", "brokers", "console", "identity", "incidents", "interop", "java", "kubernetes", "packages", "tooling", "traces":
		return "test-external"
	}
	return "test-plain"
}
