package auth

import (
	"os"
	"path/filepath"
	"testing"
)

func TestEditWithoutAChangeKeepsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte("ann:{plain}a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := EditUsers(path, false, func(*UsersFile) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if after, err := os.Stat(path); err != nil || !os.SameFile(before, after) {
		t.Errorf("the file has been replaced (%v)", err)
	}
}

func TestUnreadableUsersFileIsNotCreatedAgain(t *testing.T) {
	called := false
	if err := EditUsers(t.TempDir(), true, func(*UsersFile) error { called = true; return nil }); err == nil || called {
		t.Errorf("got %v; edited: %v", err, called)
	}
}
