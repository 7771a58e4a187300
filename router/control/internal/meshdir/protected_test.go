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
