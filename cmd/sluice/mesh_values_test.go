package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/cmd/internal/command"
	"sluice/router/control/config"
	"sluice/router/control/schema"
	"sluice/tests/harness/slow"
)

const meshWithEverySection = `
- address: {prefix: news, distribution: multicast}
- user: {name: ann, password: hunter2}
- address: {prefix: "$${LITERAL}"}
- linkRoute: {prefix: q, direction: in, containerId: "amqp://u:hunter2@broker/?token=hunter2"}
- exchange: {name: x, address: events, site: paris}
- binding: {exchangeName: x, bindingKey: k, nextHopAddress: out}
- policy: {enableVhostPolicy: true, maxConnections: 50}
- vhost:
    hostname: $default
    groups:
      a.team: {users: [a, b, c, d, e, f, g, h, i, last], remoteHosts: "*", targets: "data/${user}", maxSenders: 5}
`

func TestMeshValues(t *testing.T) {
	slow.Test(t)
	dir, files := filepath.Join(t.TempDir(), "paris"), t.TempDir()
	initSite(t, dir)
	runSite(t, dir)
	apply := func(format, text, flag string, wants ...string) {
		t.Helper()
		path := filepath.Join(files, "mesh."+format)
		noError(t, os.WriteFile(path, []byte(text), 0o600))
		got := meshAt(t, dir, command.ExitOK, "", "apply", path, flag)
		for _, want := range wants {
			if !strings.Contains(got, want) || strings.Contains(got, "hunter") || strings.Contains(got, "SCRAM") {
				t.Fatalf("want %q and no secret in:\n%s", want, got)
			}
		}
	}
	meshAt(t, dir, command.ExitOK, "configuration: []", "show", "-o", "yaml")
	apply("yaml", meshWithEverySection, "--yes", "+ address news/#\n    distribution: multicast\n", "site: paris", "nextHopAddress: out",
		"containerId: amqp://xxxxx@broker/?xxxxx", "groups.a.team.maxSenders: 5")
	for _, format := range []string{"yaml", "json"} {
		apply(format, meshAt(t, dir, command.ExitOK, "configuration", "show", "-o", format), "--yes", "already has this content")
	}
	next := strings.NewReplacer("multicast", "topic", "hunter2", "hunter3", "data/", "logs/", ", maxSenders: 5", "", "last", "new", "50", "60").
		Replace(meshWithEverySection)
	apply("yaml", next, "--dry-run", "distribution: multicast -> topic", "maxConnections: 50 -> 60", "~ user ann: changes password\n",
		"\n    maxSenders: 5 -> (not set)\n    targets: data/${user} -> logs/${user}\n    users: last, (9 unchanged) -> new, (9 unchanged)\n")
	apply("yaml", next, "--json", `"text":"changes distribution"`, `"values":[{"attribute":"distribution","old":"multicast","new":"topic"}]`)
}

// "mesh show" and the preview print every attribute of these sections.
func TestMeshSectionsHaveNoSecrets(t *testing.T) {
	for _, e := range schema.Entities() {
		for _, a := range e.Attributes {
			if a.Hidden && (config.InMesh(e.FileName()) || e.Kind == schema.Nested) {
				t.Errorf("%s.%s is secret", e.FileName(), a.Name)
			}
		}
	}
}
