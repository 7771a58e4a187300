//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sluice/cmd/internal/command"
	"sluice/tests/harness/slow"
)

// The guide's commands work where systemd's DynamicUser has made /var/lib/sluice a symbolic link.
func TestMeshBackup_SystemdLayout(t *testing.T) {
	slow.Test(t)
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux for readlink -m")
	}
	page, err := os.ReadFile("../../deploy/guide/mesh-ca.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Under systemd\n")
	blocks := strings.Split(section, "```")
	if len(blocks) < 5 {
		t.Fatal("the guide lacks the commands to back up and restore")
	}
	backup, restore := strings.TrimPrefix(blocks[1], "sh"), strings.TrimPrefix(blocks[3], "sh")
	const layout = "mkdir -p /var/lib/private/sluice /etc/sluice; ln -s private/sluice /var/lib/sluice"
	for name, replacement := range map[string]string{"the service has run": layout, "new machine": "", "dangling link": layout + "; rmdir /var/lib/private/sluice"} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			shell := func(script string) {
				t.Helper()
				cmd := exec.Command("sh", "-ec", strings.ReplaceAll(script, " /", " ./"))
				cmd.Dir = root
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", script, err, out)
				}
			}
			dir := filepath.Join(root, "var/lib/sluice")
			shell(layout)
			initSite(t, dir)
			shell("cp /var/lib/sluice/sluice.conf /etc/sluice")
			token := strings.TrimSpace(meshAt(t, dir, command.ExitOK, "", "invite", "shop", "--edge"))

			shell(backup)
			if info, err := os.Stat(filepath.Join(root, "sluice-mesh.tar")); err != nil || info.Mode().Perm() != 0o600 {
				t.Fatalf("the archive is missing or not private: %v, %v", info, err)
			}
			shell("rm -r var etc")
			shell(replacement)
			shell(restore)

			r := runSite(t, filepath.Join(root, "etc/sluice"))
			meshAt(t, filepath.Join(root, "shop"), command.ExitOK, "", "join", token, "--via", r.Addrs()[0].String())
		})
	}
}
