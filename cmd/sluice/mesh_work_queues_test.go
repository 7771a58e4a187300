package main

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router"
	"sluice/router/access"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/policy"
)

// "mesh apply" describes the work queues, and warns if a site may send to one but not to its dead-letter address.
func TestMeshApplyChecksWorkQueues(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "office")
	mesh := func(args ...string) string {
		t.Helper()
		var out strings.Builder
		if status := sluice(append([]string{"sluice", "mesh", "--dir", dir}, args...), &out, &out); status != 0 {
			t.Fatalf("mesh %s: status %d: %s", args, status, &out)
		}
		return out.String()
	}
	mesh(strings.Fields("init office --address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen none --http none")...)
	c, problems := config.Load([]string{filepath.Join(dir, "sluice.conf")}, config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if _, err := enroll.Dir(dir).Await(t.Context(), 0); !errors.Is(err, enroll.ErrNotRunning) {
			break
		}
	}
	generated, err := os.ReadFile(filepath.Join(dir, "mesh.yaml"))
	if err != nil {
		t.Fatal(err)
	}

	const targets, queue = "targets: jobs/from/${user}, failed, _topo/*", "prefix: jobs, workQueue"
	const warning = `but not to its dead-letter address; add "failed" to the targets of group "confined"`
	preview := func(newTargets, newQueue string) string {
		file := filepath.Join(dir, "edited.yaml")
		if err := os.WriteFile(file, []byte(strings.NewReplacer(targets, newTargets, queue, newQueue).Replace(string(generated))), 0o600); err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(mesh("apply", "--dry-run", file)), " ")
	}
	if out := preview("targets: jobs/from/${user}", queue); !strings.Contains(out, "a new edge site may send to the work queue jobs/#, "+warning) {
		t.Errorf("before the first invitation: %s", out)
	}
	mesh("invite", "north", "--edge")
	for _, row := range []struct {
		targets, queue string
		warns          bool
	}{
		{targets, queue, false},
		{"targets: jobs/from/${user}, _topo/*", queue, true},
		{"targets: jobs", queue, true},
		{"targets: j*", queue, true},
		{"targets: jobs.north.*", `pattern: "jobs/*/urgent", workQueue`, true},
		{`targetPattern: "jobs/#/${user}"`, queue, true},
		{"targets: jobs/*, fail*", queue, false},
		{"targets: orders", queue, false},
		{"targets: jobs/from/${user}", "prefix: jobs/from/south, workQueue", false},
	} {
		out := preview(row.targets, row.queue)
		if strings.Contains(out, warning) != row.warns || row.warns && !strings.Contains(out, "site north may send") {
			t.Errorf("%+v: %s", row, out)
		}
		if !strings.Contains(out, `a work queue, a failing job is tried for 5m0s and then goes to "failed"`) {
			t.Errorf("%+v: the summary is missing: %s", row, out)
		}
	}
}

// The policies that the project hands out must keep a confined site out of other people's shared subscriptions.
func TestConfinedSitesShareNoSubscriptions(t *testing.T) {
	for _, file := range []string{"../internal/meshcmd/mesh.yaml", "../../deploy/examples/office-and-shops/mesh.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		_, vhosts, _ := strings.Cut(string(text), "\nvhost:")
		vhosts, _, _ = strings.Cut(vhosts, "\nuser:")
		c, problems := config.LoadText("policy.yaml", "policy: {enableVhostPolicy: true}\nvhost:"+vhosts, config.Options{ID: "office"})
		if c == nil {
			t.Fatal(problems)
		}
		rules, err := policy.NewRules(c.Policy, c.Vhosts)
		if err != nil {
			t.Fatal(err)
		}
		site, d := rules.Admit(policy.Caller{User: "north", Enrolled: true, Host: netip.MustParseAddr("192.0.2.1")})
		if d.Refused != "" || site.Decide(access.Share, "").Err == nil {
			t.Errorf("%s: the site is refused, or may join shared subscriptions: %+v", file, d)
		}
	}
}

// A site that may not ask other routers shows its own share of the queues, and says where the totals can be read.
func TestQueuesAtConfinedSite(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		p := newPlant(t, true, "other routers")
		defer p.close()
		table, notes := p.sluice("E", "stat", "queues")
		if !strings.Contains(table, "\njobs ") {
			t.Errorf("the queue is missing:\n%s", table)
		}
		for _, want := range []string{"; run the command at an interior router\n", "at router E are counted\n"} {
			if !strings.Contains(notes, want) {
				t.Errorf("%q is missing:\n%s", want, notes)
			}
		}
	})
}
