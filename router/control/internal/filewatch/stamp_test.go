package filewatch

import (
	"os"
	"path/filepath"
	"testing"
)

func TestStampOfAFileThatComesAndGoes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	missing := NewStamp(path)
	if !missing.Current() {
		t.Error("a file that is still missing has changed")
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	present := NewStamp(path)
	if missing.Current() || !present.Current() {
		t.Error("after its creation, only the new stamp of the file must be current")
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if present.Current() {
		t.Error("the removal is not noticed")
	}
}
