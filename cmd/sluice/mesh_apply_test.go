package main

import (
	"encoding/json"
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

func TestMeshApply(t *testing.T) {
	slow.Test(t)
	root := t.TempDir()
	mesh := func(site, args string, status int, wants ...string) string {
		t.Helper()
		var stdout, stderr strings.Builder
		got := sluice(append([]string{"sluice", "mesh", "--dir", filepath.Join(root, site)}, strings.Fields(args)...), &stdout, &stderr)
		for _, want := range append(wants, "") {
			if all := stdout.String() + stderr.String(); got != status || !strings.Contains(all, want) {
				t.Fatalf("mesh %s: status %d, %q; want %d, %q", args, got, all, status, want)
			}
		}
		return stdout.String()
	}
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(root, name)
	}
	first := write("first.yaml", "address: [{prefix: news, distribution: multicast}]\nuser: [{name: ann, password: secret}]")
	mesh("paris", "init paris --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen none --http none", command.ExitOK)
	mesh("paris", "show", command.ExitOK, "# This site has no mesh configuration")
	mesh("paris", "apply "+first, command.ExitFailed, "is not running", "nothing has changed")

	c, problems := config.Load([]string{filepath.Join(root, "paris", "sluice.conf"), write("own.yaml", "address: [{prefix: own}]")}, config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	mesh("shop", "join "+mesh("paris", "invite shop --edge --via "+r.Addrs()[0].String(), command.ExitOK), command.ExitOK)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if _, err := enroll.Dir(filepath.Join(root, "paris")).Await(t.Context(), 0); !errors.Is(err, enroll.ErrNotRunning) {
			break
		}
	}

	mesh("shop", "apply "+first, command.ExitFailed, `at site "paris"`)
	mesh("paris", "apply "+write("bad.yaml", "listener: [{port: 1}]"), command.ExitFailed, "bad.yaml:1:13", "stays local")
	mesh("paris", "apply "+write("new.yaml", "user: [{name: bob}]"), command.ExitFailed, "new.yaml:1:9", "has no password")
	mesh("paris", "apply --dry-run "+first, command.ExitOK, "+ address news/#", "+ user ann")
	mesh("paris", "rollback", command.ExitFailed, "no earlier configuration")
	mesh("paris", "apply "+first, command.ExitOK, "Published version", "current", "offline")
	shown := mesh("paris", "show", command.ExitOK, "name: ann")
	if strings.Contains(shown, "secret") || strings.Contains(shown, "SCRAM") {
		t.Errorf("show prints %s", shown)
	}
	mesh("paris", "apply "+first, command.ExitOK, "already has this content", "current")
	mesh("paris", "apply "+write("shown.conf", shown), command.ExitOK, "already has this content")
	mesh("paris", "apply "+write("shown.yaml", shown), command.ExitOK, "already has this content")

	conflict := write("conflict.yaml", "\naddress: [{prefix: own, waypoint: true}]")
	mesh("paris", "apply "+conflict, command.ExitFailed, "x site paris: ", "own.yaml:1:", "conflict.yaml:2", "nothing has changed")
	mesh("paris", "apply --force "+conflict, command.ExitFailed, "refused", "not in force at site paris")
	mesh("paris", "rollback", command.ExitOK, "+ user ann", "Published version")
	mesh("paris", "rollback", command.ExitOK, "is a rollback already", "already has this content", "current") // as after a kill
	mesh("paris", "rollback --undo --force", command.ExitFailed, "Published version", "refused")
	mesh("paris", "rollback --undo", command.ExitFailed, "nothing to undo", "already has this content")
	mesh("paris", "rollback", command.ExitOK, "Published version")
	mesh("paris", "apply "+first, command.ExitOK, "already has this content")

	var report struct {
		Published bool
		Version   int64
		Changes   []command.PlanLine
		Sites     []struct{ Version int64 }
	}
	if err := json.Unmarshal([]byte(mesh("paris", "apply --json "+write("none.conf", "# nothing"), command.ExitOK)), &report); err != nil ||
		!report.Published || len(report.Changes) != 2 || report.Sites[0].Version != report.Version {
		t.Errorf("%v: %+v", err, report)
	}

	mesh("rome", "join --address none "+mesh("paris", "invite rome --via "+r.Addrs()[0].String(), command.ExitOK), command.ExitOK)
	mesh("paris", "apply "+first, command.ExitFailed, "no other site is reachable")
	mesh("paris", "rollback", command.ExitFailed, "no other site is reachable")
	mesh("paris", "apply --force "+first, command.ExitOK, "Published version")
}
