package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// A site starts with a mesh configuration that release 0.8 has applied, even if this version would refuse it. The site reports
// the mistake, and the next apply demands a correction.
func TestSiteStartsWithUnsafeRulesOfTheRelease(t *testing.T) {
	const (
		tokens = "oauthProvider {\nname: p\nissuer: http://127.0.0.1:1\naudiences: a\ngroupsClaim: groups\n}\n" +
			"listener {\nhost: 127.0.0.1\nport: 0\noauthProvider: p\nauthenticatePeer: yes\n}\n"
		tenants = `policy: {enableVhostPolicy: true}
vhost:
- {hostname: $default, groups: {$local: {users: anonymous, remoteHosts: 127.0.0.1, targets: $management, allowDynamicSource: true}}}
- {hostname: acme, tenant: true, groups: {staff: {remoteHosts: "*"}}}
- {hostname: beta, tenant: true, groups: {%s: {remoteHosts: "*"}}}
`
	)
	withPrevious(t, func(t *testing.T, _, current version) {
		// Only 0.8 can store these rules, because later releases refuse to apply them.
		old := releases[slices.IndexFunc(releases, func(r *release) bool { return r.number == "0.8" })].version(t)
		for _, c := range []struct {
			problem, local, unsafe, refusal, corrected string
		}{
			{"ignored-vhosts", "", "vhost: {hostname: a}", "enableVhostPolicy is not set", "vhost: {hostname: a}\npolicy: {enableVhostPolicy: false}"},
			{"unconfined-tenant", tokens, fmt.Sprintf(tenants, "staff"), `the group "staff"`, fmt.Sprintf(tenants, "beta-staff")},
		} {
			t.Run(c.problem, func(t *testing.T) {
				home := t.TempDir()
				old.run(t, home, fmt.Sprintf("mesh init paris --dir paris --listen 127.0.0.1:0 --http none --address 127.0.0.1:%d", harness.FreePort(t)))
				text := readFile(t, home, "paris/sluice.conf") + c.local
				writeFile(t, home, "unsafe.yaml", c.unsafe)
				writeFile(t, home, "corrected.yaml", c.corrected)
				site := harness.Start(t, text, harness.Executable(old.binary))
				old.run(t, home, "mesh apply unsafe.yaml --dir paris")
				site.Stop()

				site = harness.Start(t, text)
				reported := func() bool {
					out, _ := current.try(t, home, "stat problems -o json --url amqp://"+site.Addr())
					return strings.Contains(out, c.problem)
				}
				if !reported() {
					t.Errorf("stat problems does not report %s", c.problem)
				}
				out, err := current.try(t, home, "mesh apply unsafe.yaml --dir paris")
				if err == nil || !strings.Contains(out+err.Error(), c.refusal) {
					t.Errorf("the same file again: %v\n%s", err, out)
				}
				current.run(t, home, "mesh apply corrected.yaml --dir paris --yes")
				if reported() {
					t.Errorf("stat problems still reports %s", c.problem)
				}
				if out, err := current.try(t, home, "mesh rollback --dir paris --yes"); err == nil {
					t.Errorf("the rollback has restored the mistake:\n%s", out)
				}
			})
		}
	})
}
