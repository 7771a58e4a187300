package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// file returns the path of a temporary file that contains text.
func file(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReasonIsASentence(t *testing.T) {
	path := file(t, "four")
	dir := filepath.Dir(path)
	_, tooLong := Read(path, 3)
	for _, c := range []struct {
		err  error
		want string
	}{
		{tooLong, path + " is longer than 3 bytes"},
		{Regular(dir), dir + " is a directory"},
		{Appendable(dir), dir + " is a directory"},
		{&os.PathError{Op: "stat", Path: path, Err: fs.ErrPermission}, "sluice has no permission to open " + path},
		{&os.PathError{Op: "write", Path: path, Err: syscall.EIO}, "sluice cannot write " + path + ": " + syscall.EIO.Error()},
		{&YAMLError{Reason: "wrong"}, "wrong"},
		{&YAMLError{Line: 2, Column: 3, Reason: "wrong"}, "line 2, column 3: wrong"},
		{errorAt(nil, "wrong"), "wrong"},
	} {
		if got := Reason(c.err); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	if err, _ := errors.AsType[*os.PathError](Regular(path + "-none")); err == nil || err.Op != "open" {
		t.Errorf("a missing file: %v", err)
	}
	if got := kind(fs.ModeSocket) + " " + kind(fs.ModeNamedPipe) + " " + kind(fs.ModeDevice); got != "socket pipe device" {
		t.Errorf("kinds of files: %s", got)
	}
}

func TestInvisibleSpaces(t *testing.T) {
	for c, want := range map[rune]bool{' ': true, '\u00a0': true, '\u200b': true, '\u2060': true, '\ufeff': true, 'a': false} {
		if IsSpace(c) != want {
			t.Errorf("%U: want %v", c, want)
		}
	}
}
