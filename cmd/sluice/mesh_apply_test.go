package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

func TestMeshApply(t *testing.T) {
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
	mesh("paris", "init paris --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen none --http none", exitOK)
	mesh("paris", "show", exitOK, "# This site has no mesh configuration")
	mesh("paris", "apply "+first, exitFailed, "is not running", "nothing has changed")

	c, problems := config.Load([]string{filepath.Join(root, "paris", "sluice.conf"), write("own.yaml", "address: [{prefix: own}]")}, config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	mesh("shop", "join "+mesh("paris", "invite shop --edge --via "+r.Addrs()[0].String(), exitOK), exitOK)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if _, err := enroll.Dir(filepath.Join(root, "paris")).Await(t.Context(), 0); !errors.Is(err, enroll.ErrNotRunning) {
			break
		}
	}

	mesh("shop", "apply "+first, exitFailed, `at site "paris"`)
	mesh("paris", "apply "+write("bad.yaml", "listener: [{port: 1}]"), exitFailed, "bad.yaml:1:13", "stays local")
	mesh("paris", "apply "+write("new.yaml", "user: [{name: bob}]"), exitFailed, "new.yaml:1:9", "has no password")
	mesh("paris", "apply --dry-run "+first, exitOK, "+ address news/#", "+ user ann")
	mesh("paris", "rollback", exitFailed, "no earlier configuration")
	mesh("paris", "apply "+first, exitOK, "Published version", "current", "offline")
	shown := mesh("paris", "show", exitOK, "name: ann")
	if strings.Contains(shown, "secret") || strings.Contains(shown, "SCRAM") {
		t.Errorf("show prints %s", shown)
	}
	mesh("paris", "apply "+first, exitOK, "has this content already", "current")
	mesh("paris", "apply "+write("shown.conf", shown), exitOK, "has this content already")
	mesh("paris", "apply "+write("shown.yaml", shown), exitOK, "has this content already")

	conflict := write("conflict.yaml", "\naddress: [{prefix: own, waypoint: true}]")
	mesh("paris", "apply "+conflict, exitFailed, "x site paris: ", "own.yaml:1:", "conflict.yaml:2", "nothing has changed")
	mesh("paris", "apply --force "+conflict, exitFailed, "refused", "not in force at site paris")
	mesh("paris", "rollback", exitOK, "+ user ann", "Published version")
	mesh("paris", "rollback", exitOK, "is a rollback already", "has this content already", "current") // as after a kill
	mesh("paris", "rollback --undo --force", exitFailed, "Published version", "refused")
	mesh("paris", "rollback --undo", exitFailed, "nothing to undo", "has this content already")
	mesh("paris", "rollback", exitOK, "Published version")
	mesh("paris", "apply "+first, exitOK, "has this content already")

	var report publishReport
	if err := json.Unmarshal([]byte(mesh("paris", "apply --json "+write("none.conf", "# nothing"), exitOK)), &report); err != nil ||
		!report.Published || len(report.Changes) != 2 || report.Sites[0].Version != report.Version {
		t.Errorf("%v: %+v", err, report)
	}

	mesh("rome", "join --address none "+mesh("paris", "invite rome --via "+r.Addrs()[0].String(), exitOK), exitOK)
	mesh("paris", "apply "+first, exitFailed, "no other site is reachable")
	mesh("paris", "rollback", exitFailed, "no other site is reachable")
	mesh("paris", "apply --force "+first, exitOK, "Published version")
}

func TestPublishReportStates(t *testing.T) {
	answered := func(version, newest int64, failure string) enroll.SiteAnswer {
		return enroll.SiteAnswer{Reach: enroll.Answered, DocumentStatus: enroll.DocumentStatus{Version: version, Newest: newest, Failure: failure}}
	}
	for _, c := range []struct {
		answer  enroll.SiteAnswer
		version int64
		want    string
	}{
		{answered(1, 1, ""), 0, siteReady},
		{answered(1, 1, "conflict"), 0, siteRefused},
		{answered(2, 2, ""), 2, siteCurrent},
		{answered(1, 2, "conflict"), 2, siteRefused},
		{answered(0, 1, "an earlier conflict"), 2, siteBehind},
		{enroll.SiteAnswer{Reach: enroll.TooOld}, 2, "too-old"},
	} {
		if got := stateOf(&c.answer, c.version).State; got != c.want {
			t.Errorf("%+v for version %d is %s; want %s", c.answer, c.version, got, c.want)
		}
	}
}
