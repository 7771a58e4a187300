package tooling

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
)

var must = rig.Must

// A workspace is a temporary directory in which commands run.
type workspace struct {
	t   *testing.T
	dir string
	env []string
}

// newWorkspace returns a workspace with copies of some files of the checkout.
func newWorkspace(t *testing.T, files ...string) *workspace {
	t.Helper()
	harness.SkipQuickRun(t, "make and bash")
	// The flags of an enclosing make and the repository of a git hook must not leak in.
	w := &workspace{t: t, dir: t.TempDir()}
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if !strings.HasPrefix(name, "MAKE") && !strings.HasPrefix(name, "GIT_") && name != "VERSION" {
			w.env = append(w.env, v)
		}
	}
	for _, name := range files {
		w.write(name, read(t, filepath.Join(harness.Root(), name)))
	}
	return w
}

func (w *workspace) path(name string) string { return filepath.Join(w.dir, name) }

func (w *workspace) write(name, text string) {
	w.t.Helper()
	must(w.t, os.MkdirAll(filepath.Dir(w.path(name)), 0o755))
	must(w.t, os.WriteFile(w.path(name), []byte(text), 0o755))
}

func (w *workspace) try(name string, args ...string) (string, error) {
	cmd := exec.CommandContext(w.t.Context(), name, args...)
	cmd.Dir, cmd.Env = w.dir, w.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (w *workspace) run(name string, args ...string) string {
	w.t.Helper()
	out, err := w.try(name, args...)
	if err != nil {
		w.t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return out
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

// sourceFiles lists the checkout without build output and downloads.
func sourceFiles(t *testing.T) (files []string) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(harness.Root()), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		ignored := slices.Contains([]string{".git", ".tools", "bin", "dist"}, path) || d.Name() == "node_modules"
		if ignored && d.IsDir() {
			return fs.SkipDir
		}
		if !ignored && d.Type().IsRegular() {
			files = append(files, path)
		}
		return nil
	}))
	return files
}

func wantOutput(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("no %q in:\n%s", part, output)
		}
	}
}
