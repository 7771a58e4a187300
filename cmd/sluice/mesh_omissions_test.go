package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/cmd/internal/command"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

// meshAt runs "sluice mesh" on a directory, checks its status and output, and returns its stdout.
func meshAt(t *testing.T, dir string, status int, want string, args ...string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	got := sluice(append([]string{"sluice", "mesh", "--dir", dir}, args...), &stdout, &stderr)
	if all := stdout.String() + stderr.String(); got != status || !strings.Contains(all, want) {
		t.Fatalf("mesh %v: status %d, %q; want %d, %q", args, got, all, status, want)
	}
	return stdout.String()
}

func initSite(t *testing.T, dir string) {
	t.Helper()
	meshAt(t, dir, command.ExitOK, "Created", strings.Fields("init paris --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen none --http none")...)
}

// runSite starts the router of the sluice.conf in dir, and waits until commands can reach it.
func runSite(t *testing.T, dir string) *router.Router {
	t.Helper()
	c, problems := config.Load([]string{filepath.Join(dir, "sluice.conf")}, config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if _, err := enroll.Dir(c.MeshDir()).Await(t.Context(), 0); !errors.Is(err, enroll.ErrNotRunning) {
			break
		}
	}
	return r
}

func TestMeshApply_Omissions(t *testing.T) {
	slow.Test(t)
	dir, files := filepath.Join(t.TempDir(), "paris"), t.TempDir()
	initSite(t, dir)
	runSite(t, dir)
	apply := func(format, text string, status int, want string, flags ...string) {
		t.Helper()
		path := filepath.Join(files, "mesh."+format)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		meshAt(t, dir, status, want, append([]string{"apply", path}, flags...)...)
	}
	const (
		closed = "address: [{prefix: closed, distribution: unavailable}]\n"
		vhosts = "vhost: [{hostname: $default}, {hostname: guests, aliases: visitors}, {hostname: acme}]\n"
		policy = "policy: {enableVhostPolicy: true, enableVhostNamePatterns: true, defaultVhost: guests}\n"
		full   = closed + vhosts + policy
		off    = "turn authorization off"
	)
	without := func(text string) string { return strings.Replace(full, text, "", 1) }
	apply("yaml", closed, command.ExitOK, "Published")
	apply("yaml", full, command.ExitOK, "Published")
	shown := meshAt(t, dir, command.ExitOK, "enableVhostPolicy: yes", "show")

	for _, c := range []struct{ format, text, want string }{
		{"conf", "", ""}, {"yaml", "", ""}, {"json", "", ""},
		{"conf", "# nothing", off}, {"yaml", "# nothing", off},
		{"yaml", "null", off}, {"json", "null", off}, {"yaml", "{}", off}, {"json", "{}", off}, {"json", "[]", off},
		{"conf", "address {\nprefix: news\n}\n", off},
		{"conf", "policy {\nmaxConnections: 5\n}\n", off},
		{"json", `{"policy": {}}`, off},
		{"yaml", without(policy), "enableVhostPolicy is not set"},
		{"yaml", closed + "policy:", ""},
		{"yaml", closed + "policy: {enableVhostPolicy: null}", "enableVhostPolicy"},
		{"yaml", closed + `policy: {enableVhostPolicy: ""}`, "enableVhostPolicy"},
		{"yaml", without(", enableVhostNamePatterns: true"), "omits enableVhostNamePatterns"},
		{"yaml", without(", defaultVhost: guests"), "omits defaultVhost"},
		{"yaml", without(", {hostname: acme}"), `omits vhost "acme"`},
		{"yaml", without(", aliases: visitors"), `omits the alias "visitors"`},
		{"yaml", without(", distribution: unavailable"), `unavailable address "closed/#"`},
		{"yaml", without(closed), `unavailable address "closed/#"`},
	} {
		t.Logf("%s: %q", c.format, c.text)
		apply(c.format, c.text, command.ExitFailed, c.want, "--yes")
	}
	apply("yaml", closed, command.ExitFailed, off, "--dry-run")
	meshAt(t, dir, command.ExitFailed, off, "rollback")
	meshAt(t, dir, command.ExitOK, shown, "show")

	apply("yaml", vhosts+policy+"address: [{prefix: closed, distribution: balanced}]", command.ExitOK, "", "--dry-run")
	apply("yaml", closed+"policy: {enableVhostPolicy: true}\nvhost: [{hostname: acme}]", command.ExitOK, "", "--dry-run") // the others' clients are refused
	apply("yaml", closed+"policy: {enableVhostPolicy: false}", command.ExitOK, "Published")
	meshAt(t, dir, command.ExitOK, "Published", "rollback")
	apply("json", "{}", command.ExitOK, "Published", "--force")
}
