package kubernetes

import (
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
	checkPod(t, all, all["Deployment sluice-edge"], true)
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
