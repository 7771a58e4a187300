package main

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/cmd/internal/command"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/tests/harness/home"
	"sluice/tests/harness/slow"
)

func TestMeshClientCommands(t *testing.T) {
	slow.Test(t)
	root := t.TempDir()
	home.New(t)
	run := func(args []string, status int, want string) string {
		t.Helper()
		var stdout, stderr strings.Builder
		got := sluice(append([]string{"sluice"}, args...), &stdout, &stderr)
		if all := stdout.String() + stderr.String(); got != status || !strings.Contains(all, want) || want == "" && all != "" {
			t.Fatalf("%s: status %d, %q; want %d, %q", args, got, all, status, want)
		}
		return stdout.String()
	}
	mesh := func(dir, args string, status int, want string) string {
		t.Helper()
		return run(append([]string{"mesh", "--dir", filepath.Join(root, dir)}, strings.Fields(args)...), status, want)
	}
	start := func(site string) *router.Router {
		t.Helper()
		c, problems := config.Load([]string{filepath.Join(root, site, "sluice.conf")}, config.Options{})
		if c == nil || len(c.Warnings) > 0 {
			t.Fatal(problems, c)
		}
		r, err := router.Start(router.Options{Config: c})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		return r
	}
	const quiet = " --listen none --http none "
	mesh("paris", "init paris --client-hosts *.example.com", command.ExitUsage, "without wildcards")
	mesh("paris", "init paris --client-listen :1", command.ExitUsage, "needs --client-hosts")
	mesh("paris", "init paris --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0"+quiet, command.ExitOK, "Created a mesh")
	paris := start("paris")
	via := " --via " + paris.Addrs()[0].String()
	mesh("paris", "invite --client billing", command.ExitFailed, "no site has a listener for clients")
	mesh("paris", "invite --client --edge billing", command.ExitUsage, "are for sites")
	mesh("paris", "invite rome --users", command.ExitUsage, "needs --edge")

	token := mesh("paris", "invite shop --edge --client-hosts 127.0.0.1"+via, command.ExitOK, "edge router shop")
	mesh("shop", "join --client-hosts paris.example"+quiet+token, command.ExitFailed, "has not approved")
	mesh("shop", "join --client-listen 127.0.0.1:0"+quiet+token, command.ExitOK, "accepts clients over TLS")
	shop := start("shop").Addrs()[0].String()

	older, err := tls.Dial("tcp", shop, &tls.Config{MaxVersion: tls.VersionTLS12, InsecureSkipVerify: true})
	if err != nil {
		t.Fatalf("TLS 1.2: %v", err)
	}
	_ = older.Close()

	token = mesh("paris", "invite --client billing --via "+shop, command.ExitOK, "the client billing")
	mesh("shop", "join "+token, command.ExitFailed, "exists already")
	mesh("billing", "join --listen none "+token, command.ExitUsage, "remove --listen")
	mesh("billing", "join"+via+" "+token, command.ExitOK, "amqps://127.0.0.1:5671") // at the mesh port, which needs no uplink
	run([]string{"stat", "general", "--context", "billing", "--url", "amqps://" + shop}, command.ExitOK, "shop")
	mesh("thief", "join"+via+" "+token, command.ExitFailed, "used already")
	if rows := fmt.Sprint(paris.Inside().Refusals()); !strings.Contains(rows, "used already") || strings.Contains(rows, strings.TrimSpace(token)) {
		t.Errorf("want the refused enrolment without its token: %s", rows)
	}
	mesh("billing", "renew", command.ExitOK, "")
	if err := os.Remove(filepath.Join(root, "billing", "keystore.p12")); err != nil {
		t.Fatal(err)
	}
	mesh("billing", "renew", command.ExitOK, "")
	if _, err := os.Stat(filepath.Join(root, "billing", "keystore.p12")); err != nil {
		t.Error(err)
	}
	mesh("shop", "renew", command.ExitFailed, "directory of a site")
	mesh("billing", "list", command.ExitFailed, "directory of a client")
	mesh("billing", "init x"+quiet, command.ExitFailed, "exists already")
	mesh("shop", "ca", command.ExitOK, "BEGIN CERTIFICATE")
	mesh("shop", fmt.Sprint("ca ", filepath.Join(root, "shop", "site.key")), command.ExitFailed, "exists")
	for _, name := range []string{"ca.pem", "ca.pem", "ca.p12", "ca.p12"} { // it replaces its own output
		mesh("shop", "ca "+filepath.Join(root, name), command.ExitOK, "")
	}
	mesh("shop", "ca "+filepath.Join(root, "shop", "site.pem"), command.ExitFailed, "exists")
	mesh("shop", "ca "+filepath.Join(root, "billing", "keystore.p12"), command.ExitFailed, "exists")
	mesh("paris", "list", command.ExitOK, "billing")
	mesh("paris", "update paris --client-hosts 127.0.0.1:5673", command.ExitOK, "right behind a load balancer or on one machine")
	mesh("paris", "update paris --client-hosts paris.example", command.ExitOK, "meshClients: yes")
	mesh("billing", "renew", command.ExitOK, "now takes clients at paris.example:5671.")
	mesh("billing", "renew", command.ExitOK, "")
	mesh("paris", "revoke shop", command.ExitOK, "Revoked")
	mesh("billing", "renew", command.ExitOK, "no longer takes clients at 127.0.0.1:5671")
	run([]string{"context", "list"}, command.ExitOK, "amqps://paris.example:5671")

	users := filepath.Join(root, "users.yaml")
	if err := os.WriteFile(users, []byte("user: {name: ann, password: secret}"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LINE", "secret\n")
	run([]string{"users", "add", "--password", "env:LINE", filepath.Join(root, "users"), "ann"},
		command.ExitUsage, "line break")
	mesh("paris", "apply "+users, command.ExitOK, "Published")
	mesh("paris", "rotate", command.ExitOK, `show"): ann.`)
	mesh("billing", "renew", command.ExitOK, "read them again")
	mesh("paris", "rotate --finish", command.ExitOK, `list"): billing.`)
}
