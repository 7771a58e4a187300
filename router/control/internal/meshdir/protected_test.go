package meshdir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestProtectedKnowsOnlyItsDirectories(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	Protect(dir)
	for path, want := range map[string]bool{dir: true, dir + "/.": true, other: false, filepath.Join(dir, "missing"): false} {
		if Protected(path) != want {
			t.Errorf("%s: want %v", path, want)
		}
	}
}

func TestProtectedFollowsSymbolicLinks(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "mesh")
	Protect(dir)
	if err := os.Symlink(dir, link); err != nil {
		t.Skip(err)
	}
	if !Protected(link) {
		t.Error("the directory is not protected under the name of a link")
	}
}

func TestDanglingAbsoluteLinkIsRechecked(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "log")
	Protect(dir)
	if err := Admit(link); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(dir, "new"), link); err != nil {
		t.Skip(err)
	}
	if got, ok := errors.AsType[*os.PathError](Recheck(link, link, nil)); !ok || *got != (os.PathError{Op: "open", Path: link, Err: errInside}) {
		t.Errorf("got %v", got)
	}
}
