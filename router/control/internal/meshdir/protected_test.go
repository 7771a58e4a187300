package meshdir_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/router/control/internal/meshdir"
)

func TestProtectedKnowsOnlyItsDirectories(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	meshdir.Protect(dir)
	for path, want := range map[string]bool{dir: true, dir + "/.": true, other: false, filepath.Join(dir, "missing"): false} {
		if meshdir.Protected(path) != want {
			t.Errorf("%s: want %v", path, want)
		}
	}
}

func TestProtectedFollowsSymbolicLinks(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "mesh")
	meshdir.Protect(dir)
	if err := os.Symlink(dir, link); err != nil {
		t.Skip(err)
	}
	if !meshdir.Protected(link) {
		t.Error("the directory is not protected under the name of a link")
	}
}

func TestDanglingAbsoluteLinkIsRechecked(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "log")
	meshdir.Protect(dir)
	if err := meshdir.Admit(link); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(dir, "new"), link); err != nil {
		t.Skip(err)
	}
	if got, ok := errors.AsType[*os.PathError](meshdir.Recheck(link, link, nil)); !ok || got.Op != "open" || got.Path != link || !strings.Contains(got.Err.Error(), "mesh") {
		t.Errorf("got %v", got)
	}
}
