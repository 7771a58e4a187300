package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEdgeRoutersShareRules(t *testing.T) {
	rules, err := os.ReadFile("values/rules.yaml")
	must(t, err)
	values := string(rules) + "  connector {\n    host: broker\n  }\n  address{ # queues\n    prefix: q\n    waypoint: yes\n  }\nedge:\n  replicas: 1\n"
	all := render(t, values)
	checkPod(t, all, all["Deployment sluice-edge"])
	text := all["ConfigMap sluice-edge"].Data["more.conf"]
	for part, want := range map[string]bool{"enableVhostPolicy: yes": true, "targets: orders": true, "waypoint: yes": true, "broker": false} {
		if strings.Contains(text, part) != want {
			t.Errorf("%q: want %v in\n%s", part, want, text)
		}
	}

	own := values + "  config: |\n    policy {\n      enableVhostPolicy: yes\n    }\n"
	if text := render(t, own)["ConfigMap sluice-edge"].Data["more.conf"]; strings.Contains(text, "orders") {
		t.Errorf("the rules in edge.config do not replace the others:\n%s", text)
	}

	file := filepath.Join(t.TempDir(), "values.yaml")
	must(t, os.WriteFile(file, []byte(values+"  config: |\n    policy {\n      # enableVhostPolicy: yes\n    }\n"), 0o600))
	if out, err := run(t, chart, file); err == nil || !strings.Contains(out, "would bypass") {
		t.Errorf("%v\n%.500s", err, out)
	}
}

// configs returns values with one edge router, and these texts as config and edge.config. They lack the routers' login.
func configs(interior, edge string) string {
	return fmt.Sprintf("users: {secretName: users}\ntls: {secretName: tls}\nconfig: %q\nedge: {replicas: 1, config: %q}\n", interior, edge)
}

func TestEdgeRulesFailClosed(t *testing.T) {
	policy := func(line string) string { return "policy {\n  " + line + "\n}\n" }
	on, none := policy("enableVhostPolicy: yes"), policy("maxConnections: 5")
	file := filepath.Join(t.TempDir(), "values.yaml")
	for _, c := range []struct {
		interior, edge string
		refused        bool
	}{
		{policy("enable-vhost-policy: yes"), none, true},
		{policy("enable_VHOST_policy: On # a \"quote"), none, true},
		{policy("enableVhostPolicy: ${X}"), none, true},
		{policy("enableVhostPolicy: no\n  enableVhostPolicy: yes"), none, true},
		{policy("enableVhostPolicy: yes # not enableVhostPolicy: no"), none, true},
		{policy("enableVhostPolicy: ${X}"), policy("enableVhostPolicy: ${Y}"), true},
		{on, policy("enableVhostPolicy: ${X}"), true},
		{on, policy("enableVhostPolicy: yes${X}"), true},
		{on, policy("maxConnections: 5 # later, enableVhostPolicy: yes"), true},
		{on, policy("#later, enableVhostPolicy: yes # or not"), true},
		{on, policy("enableVhostPolicy: yes\n  enable_vhost_policy: no"), true},

		{on, policy(`enable_vhost_policy: "True" # as in config`), false},
		{policy("enableVhostPolicy: ${X}"), "", false},
		{policy("enableVhostPolicy: ${X}"), policy("enableVhostPolicy: ${X}"), false},
		{policy("enable-vhost-policy: off"), none, false},
		{policy("# enableVhostPolicy: yes"), none, false},
	} {
		must(t, os.WriteFile(file, []byte(configs(c.interior, c.edge)+openRouterPorts), 0o600))
		if out, err := run(t, chart, file); (err != nil) != c.refused || strings.Contains(out, "would bypass") != c.refused {
			t.Errorf("%q and %q: want refused %v, got %v: %.200s", c.interior, c.edge, c.refused, err, out)
		}
	}
}

func TestOtherSpellings(t *testing.T) {
	all := render(t, configs(`policy {
  enable_vhost_policy: yes
}
ssl-profile {
  name: own
}
oauth_provider {
  name: idp
}
auto_link {
  address: q
}
connector {
  sasl_mechanisms: PLAIN
}
`, "")+openRouterPorts+"  operators: {policy-vhost: mine}\n")
	edge := all["ConfigMap sluice-edge"].Data
	for part, want := range map[string]bool{"enable_vhost_policy": true, "ssl-profile": true, "oauth_provider": true, "auto_link": false} {
		if strings.Contains(edge["more.conf"], part) != want {
			t.Errorf("%q: want %v in\n%s", part, want, edge["more.conf"])
		}
	}
	for _, text := range []string{edge["router.conf"], all["ConfigMap sluice-router"].Data["router.conf"]} {
		for _, part := range []string{"policyVhost: operators", "policyVhost: mine"} { // the console's, and the overridden one
			if strings.Count(text, part) != 1 {
				t.Errorf("want %q once in\n%s", part, text)
			}
		}
	}
}

func TestOwnCertificateNeedsEdgeUsers(t *testing.T) {
	values := configs("policy {\n  enableVhostPolicy: yes\n}\n", "") + "mesh:\n  secretName: own\n"
	file := filepath.Join(t.TempDir(), "values.yaml")
	must(t, os.WriteFile(file, []byte(values), 0o600))
	if out, err := run(t, chart, file); err == nil || !strings.Contains(out, "mesh.edgeUsers") {
		t.Errorf("%v\n%.500s", err, out)
	}
	if text := render(t, values+"  edgeUsers: [routers]\n")["ConfigMap sluice-router"].Data["router.conf"]; !strings.Contains(text, "users: routers, sluice-mesh") {
		t.Errorf("the edge routers are not admitted:\n%s", text)
	}
}
