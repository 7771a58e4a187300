package tooling

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// Faults in exempt files pass, and the same faults in new files fail, in a tree
// without git history.
func TestLintChecksOnlyNewFiles(t *testing.T) {
	for _, path := range []string{".tools/golangci-lint/" + runtime.Version() + "/golangci-lint", ".tools/shellcheck", ".ci/js/node_modules/eslint"} {
		if _, err := os.Stat(filepath.Join(harness.Root(), path)); err != nil {
			harness.Missing(t, filepath.Base(path))
		}
	}
	const (
		uncheckedError = "package buffers\n\nimport \"os\"\n\nfunc init() { os.Chdir(\"x\") }\n"
		unquoted       = "#!/bin/sh\nls $1\n"
		wrongType      = "/** @type {number} */\nexport const n = \"one\";\n"
		page           = "router/control/web/console/page/"
	)
	lint := filepath.Join(harness.Root(), ".ci/lint")
	w := newWorkspace(t)
	w.env = append(w.env, "GOLANGCI_LINT_CACHE="+t.TempDir()) // cached findings keep the path of an earlier run
	w.write("go.mod", "module example\n\ngo 1.26\n")
	w.write("buffers/chunk.go", uncheckedError)
	w.write("buffers/clean.go", "package buffers\n")
	w.write("tests/peersuite/run", unquoted)
	w.write(page+"dom.js", wrongType)
	w.write(page+"clean.js", "export { n } from \"./dom.js\";\n")
	w.run(lint)

	planted := map[string]string{
		"buffers/planted.go":      uncheckedError,
		"buffers/planted_test.go": uncheckedError,
		"nested/submodule.go":     uncheckedError,
		"planted-script":          unquoted,
		page + "mistyped.js":      wrongType,
		page + "unused.js":        "const unused = 1;\n",
	}
	w.write("nested/go.mod", "module nested\n\ngo 1.26\n")
	for name, text := range planted {
		w.write(name, text)
	}
	out, err := w.try(lint)
	if err == nil || strings.Contains(out, "chunk.go") {
		t.Errorf("want a failure for the new files only, got %v:\n%s", err, out)
	}
	for name := range planted {
		wantOutput(t, out, filepath.Base(name))
	}
	wantOutput(t, out, "golangci-lint shellcheck eslint tsc")
}
