package kubernetes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCustomValuesTakeEffect(t *testing.T) {
	out, err := run(t, chart, "values/custom.yaml")
	must(t, err)
	for text, want := range map[string]int{
		"runAsUser: 1000680000": 2, "65532": 0, "readOnlyRootFilesystem: false": 2, "serviceAccountName: sluice": 2, "sluice@sha256:": 2,
		"idleTimeoutSeconds: 0": 1, "idleTimeoutSeconds: 7": 1, "oauthProvider: idp": 2, "memoryLimit: 200000000": 2, "name: secret-rabbit.": 0,
		`targetPort: "web"`: 2, `- port: "web"`: 1, "host: east.example.com": 1, "west-${POD_NAME}": 2, "seed=west-sluice-0": 2,
		"PreferDualStack": 5, "selfSigned": 0, `ipAddresses: ["192.0.2.7"]`: 1,
	} {
		if got := strings.Count(out, text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
}

func TestPodsRestartForNewSettingsOnly(t *testing.T) {
	const base = openListeners + "edge: {replicas: 1}\n"
	before := render(t, base)
	for change, restarts := range map[string]bool{
		"mesh: {connector: {cost: 5}}": true,
		"replicas: 5":                  false,
	} {
		after := render(t, base+change)
		for _, name := range []string{"StatefulSet sluice", "Deployment sluice-edge"} {
			checksum := func(o objects) string { return o[name].Spec.Template.Metadata.Annotations["checksum/config"] }
			if got := checksum(before) != checksum(after); got != restarts {
				t.Errorf("%s: the pods of %s restart: %v, want %v", change, name, got, restarts)
			}
		}
	}
}

func TestRefusedValues(t *testing.T) {
	const join = "mesh:\n  join: {secretName: s, clients: true}\n  peers: {paris: {host: h}}\n"
	file := filepath.Join(t.TempDir(), "values.yaml")
	for values, want := range map[string]string{
		`config: "adress {\n}"`:                           `config, line 1: there is no section "adress"`,
		`edge: {config: "address {\nprefx: a\n}"}`:        `edge.config, line 2: address has no attribute "prefx"`,
		`config: "address {\ndistribution: multcast\n}"`:  "must be one of",
		`listeners: {clients: {idleTimeout: 1}}`:          "listeners.clients: listener has no attribute",
		`listeners: {client: {trace: true}}`:              "needs a port",
		`router: {shutdown_delay_seconds: 1}`:             "set by the chart",
		`config: "policy {\nenable.vhost.policy: yes\n}"`: "policy has no attribute",
		`router: {id: a}`:                                 "mesh.site",
		`mesh: {service: {enabled: true}}`:                "would let anyone join",
		`mesh: {peers: {east: {host: h}}}`:                "set mesh.site",

		`mesh: {join: {secretName: s}}`:     "set mesh.peers",
		`mesh: {join: {clients: true}}`:     "needs mesh.join.secretName",
		join + `  tls: true`:                "remove mesh.tls",
		join + `  service: {enabled: true}`: "remove mesh.service",
		join + `edge: {replicas: 1}`:        "cannot be sites",
		join + `tls: {secretName: t}`:       "remove the values under tls",
	} {
		must(t, os.WriteFile(file, []byte(values), 0o600))
		if out, err := run(t, chart, file); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: want %q, got %.300s", values, want, out)
		}
	}
}
