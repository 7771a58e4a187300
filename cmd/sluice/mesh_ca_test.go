package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/cmd/internal/command"
	"sluice/tests/harness/slow"
)

// The commands that need running routers are tested in package enroll.
func TestMeshCACommands(t *testing.T) {
	slow.Test(t)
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
	mesh(command.ExitOK, "Created", "init", "paris", "--address", "127.0.0.1:1")
	mesh(command.ExitUsage, "nothing to change", "update", "paris")
	mesh(command.ExitUsage, "revoke it", "update", "paris", "--address", "none")
	mesh(command.ExitUsage, "yes or no", "update", "paris", "--users", "maybe")
	mesh(command.ExitFailed, "interior site", "update", "paris", "--users", "no")
	mesh(command.ExitFailed, "no site", "update", "rome", "--address", "rome")
	mesh(command.ExitOK, "paris.example:55671", "update", "paris", "--address", "paris.example", "--client-hosts", "mq.example")
	mesh(command.ExitOK, "holds the CA; clients at mq.example:5671", "list")
	mesh(command.ExitOK, "via paris.example:55671", "invite", "rome")
	mesh(command.ExitFailed, "has joined", "move", "rome")
	mesh(command.ExitOK, "invitation of rome", "revoke", "rome")
	mesh(command.ExitFailed, "mesh move", "revoke", "paris")

	mesh(command.ExitUsage, "needs --finish", "rotate", "--force")
	mesh(command.ExitFailed, "never been rotated", "rotate", "--finish")
	mesh(command.ExitOK, "old and new key", "rotate")
	mesh(command.ExitOK, "being rotated", "list")
	mesh(command.ExitOK, "", "invite", "oslo")
	mesh(command.ExitOK, "void: oslo", "rotate", "--finish")
	mesh(command.ExitOK, "old key is deleted", "rotate", "--finish")

	if err := os.CopyFS(backup, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	mesh(command.ExitFailed, "has no ca.key", "restore", root)
	mesh(command.ExitOK, "holds the CA", "restore", backup)
	mesh(command.ExitOK, "", "invite", "oslo")
}
