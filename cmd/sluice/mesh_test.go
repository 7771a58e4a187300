package main

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/cmd/internal/command"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

func TestMeshCommands(t *testing.T) {
	root := filepath.Join(t.TempDir(), `a #"b" ${C}`)
	mesh := func(site, args string, status int, want string) string {
		t.Helper()
		var stdout, stderr strings.Builder
		got := sluice(append([]string{"sluice", "mesh", "--dir", filepath.Join(root, site)}, strings.Fields(args)...), &stdout, &stderr)
		if all := stdout.String() + stderr.String(); got != status || !strings.Contains(all, want) {
			t.Fatalf("mesh %s: status %d, %q; want %d, %q", args, got, all, status, want)
		}
		return stdout.String()
	}
	load := func(site string) *config.Config {
		t.Helper()
		c, problems := config.Load([]string{filepath.Join(root, site, "sluice.conf")}, config.Options{})
		if c == nil || len(c.Warnings) > 0 {
			t.Fatal(problems, c)
		}
		if access := c.Router.ManagementFileAccess; access != "none" {
			t.Errorf("%s has managementFileAccess: %s", site, access)
		}
		return c
	}
	mesh("paris", "init paris --listen :99999", command.ExitUsage, "port must be")
	mesh("paris", "init paris --edge", command.ExitUsage, "does not apply")
	mesh("paris", "init paris --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen none --http none", command.ExitOK, "Created a mesh")
	r, err := router.Start(router.Options{Config: load("paris")})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	address := r.Addrs()[0].String()

	token := mesh("paris", "invite rome --via "+address, command.ExitOK, "interior router rome")
	mesh("rome", "join --address 127.0.0.1:1 "+token, command.ExitFailed, `"paris" has the address`)
	mesh("rome", "join "+token, command.ExitOK, "accepts other sites at 127.0.0.1:55671")
	mesh("rome", "join "+token, command.ExitOK, "unchanged")
	mesh("thief", "join "+token, command.ExitFailed, "used already")
	if c := load("rome"); len(c.Listeners) != 3 || !c.Connectors[0].DiscoverSites {
		t.Errorf("rome: %+v", c)
	}
	mesh("shop", "join --via ws://"+address+"/mesh "+mesh("paris", "invite shop --edge", command.ExitOK, ""), command.ExitOK, "only outgoing")
	if c := load("shop"); c.Router.Mode != config.EdgeMode || len(c.Listeners) != 2 || c.Connectors[0].TunnelSSLProfile != "mesh" {
		t.Errorf("shop: %+v", c)
	}
	mesh("twin", "join --mesh-listen "+address+" "+mesh("paris", "invite twin --via "+address, command.ExitOK, ""), command.ExitOK, "only outgoing")
	mesh("shop", "list", command.ExitOK, "rome   interior  joined  127.0.0.1:55671")
	mesh("shop", "invite x", command.ExitFailed, `at site "paris"`)
	mesh("paris", "invite rome", command.ExitFailed, "joined already")
	mesh("paris", "invite a/b", command.ExitFailed, "cannot be the name")
	mesh("paris", "revoke paris", command.ExitFailed, "holds the CA")
	mesh("paris", "revoke rome", command.ExitOK, "Revoked")
	mesh("paris", "list --json", command.ExitOK, `"revoked"`)

	token = mesh("paris", "invite oslo --via "+address, command.ExitOK, "")
	mesh("oslo", "join --address none "+token, command.ExitOK, "Joined")
	noError(t, r.Close())
	mesh("oslo", "join --address none "+token, command.ExitOK, "unchanged")
	mesh("shop", "join "+token, command.ExitFailed, "exists already")
}

func TestMeshRefusesImplausibleClock(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) { // whose clock starts in 2000
		var out strings.Builder
		status := sluice([]string{"sluice", "mesh", "init", "paris", "--dir", dir}, &out, &out)
		if status != command.ExitFailed || !strings.Contains(out.String(), "clock says 2000-01-01") || enroll.Dir(dir).Has(enroll.CAFile) {
			t.Errorf("status %d: %s", status, out.String())
		}
	})
}
