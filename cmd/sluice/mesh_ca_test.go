package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The commands that need running routers are tested in package enroll.
func TestMeshCACommands(t *testing.T) {
	root := t.TempDir()
	dir, backup := filepath.Join(root, "paris"), filepath.Join(root, "backup")
	mesh := func(status int, want string, args ...string) {
		t.Helper()
		var out strings.Builder
		got := sluice(append([]string{"sluice", "mesh", args[0], "--dir", dir}, args[1:]...), &out, &out)
		if got != status || !strings.Contains(out.String(), want) {
			t.Errorf("mesh %v: status %d, %q; want %d, %q", args, got, out.String(), status, want)
		}
	}
	mesh(exitOK, "Created", "init", "paris", "--address", "127.0.0.1:1")
	mesh(exitUsage, "nothing to change", "update", "paris")
	mesh(exitUsage, "revoke it", "update", "paris", "--address", "none")
	mesh(exitUsage, "yes or no", "update", "paris", "--users", "maybe")
	mesh(exitFailed, "interior site", "update", "paris", "--users", "no")
	mesh(exitFailed, "no site", "update", "rome", "--address", "rome")
	mesh(exitOK, "paris.example:55671", "update", "paris", "--address", "paris.example", "--client-hosts", "mq.example")
	mesh(exitOK, "holds the CA; clients at mq.example:5671", "list")
	mesh(exitOK, "via paris.example:55671", "invite", "rome")
	mesh(exitFailed, "has joined", "move", "rome")
	mesh(exitOK, "invitation of rome", "revoke", "rome")
	mesh(exitFailed, "mesh move", "revoke", "paris")

	mesh(exitUsage, "needs --finish", "rotate", "--force")
	mesh(exitFailed, "never been rotated", "rotate", "--finish")
	mesh(exitOK, "old and new key", "rotate")
	mesh(exitOK, "being rotated", "list")
	mesh(exitOK, "", "invite", "oslo")
	mesh(exitOK, "void: oslo", "rotate", "--finish")
	mesh(exitOK, "old key is deleted", "rotate", "--finish")

	if err := os.CopyFS(backup, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	mesh(exitFailed, "has no ca.key", "restore", root)
	mesh(exitOK, "holds the CA", "restore", backup)
	mesh(exitOK, "", "invite", "oslo")
}
