package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Tool returns the path of an external program, or ends the test with Missing.
func Tool(t testing.TB, name string) string {
	t.Helper()
	SkipQuickRun(t, name)
	paths := ToolPaths(name)
	if len(paths) == 0 {
		Missing(t, name)
	}
	return paths[0]
}

// ToolPaths lists the installations of a program: first those that
// "make test-deps" put into .tools, then the one on PATH.
func ToolPaths(name string) []string {
	paths, _ := filepath.Glob(filepath.Join(Root(), ".tools", "*", "bin", name))
	if path, err := exec.LookPath(name); err == nil {
		paths = append(paths, path)
	}
	return paths
}

// Summarize adds a line to the closing summary of "make test-all".
func Summarize(t testing.TB, line string) {
	t.Helper()
	path := os.Getenv("SLUICE_SUMMARY")
	if path == "" {
		return
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	_, err = fmt.Fprintln(f, line)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}
