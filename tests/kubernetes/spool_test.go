package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/tests/harness"
)

const (
	storedQueue = `config: "address {\nprefix: jobs\nworkQueue: yes\nacceptWhen: stored\n}"` + "\n"
	withSpool   = "spool: {enabled: true}\n"
	joinedSites = "mesh: {join: {secretName: s}, peers: {paris: {host: h}}}\n"
)

// A new claim template would make Kubernetes refuse the upgrade of an existing release.
func TestClaimsOfTheRouters(t *testing.T) {
	for _, c := range []struct{ values, claims, limit string }{
		{"", "", ""},
		{"spool: null", "", ""}, // as after --reuse-values from a release without that value
		{`config: "address {\nprefix: jobs\nworkQueue: yes\n# acceptWhen: stored\n}"`, "", ""},
		{withSpool, "spool 10Gi", "10Gi"},
		{storedQueue + "spool: {enabled: true, size: 1Ti, className: fast}", "spool 1Ti fast", "1Ti"},
		{storedQueue + withSpool + "router: {spool-limit: 2Gi}", "spool 10Gi", "2Gi"},
		{storedQueue + joinedSites, "site 1Gi", ""},
	} {
		all := render(t, openListeners+c.values)
		set := all["StatefulSet sluice"].Spec
		var words []string
		for _, claim := range set.Claims {
			words = append(words, claim.Metadata.Name, claim.Spec.Resources.Requests.Storage, claim.Spec.Class)
		}
		if got := strings.TrimSpace(strings.Join(words, " ")); got != c.claims {
			t.Errorf("%s: the claims are %q, want %q", c.values, got, c.claims)
		}
		if group := set.Template.Spec.Security.FSGroup; (group != 0) != (c.claims != "") {
			t.Errorf("%s: fsGroup is %d", c.values, group)
		}
		_, rest, _ := strings.Cut(all["ConfigMap sluice-router"].Data["router.conf"], "spoolLimit: ")
		if got, _, _ := strings.Cut(rest, "\n"); got != c.limit {
			t.Errorf("%s: spoolLimit is %q, want %q", c.values, got, c.limit)
		}
	}
}

func TestStoredJobsNeedAVolume(t *testing.T) {
	file := filepath.Join(t.TempDir(), "values.yaml")
	for values, want := range map[string]string{
		storedQueue:                        "set spool.enabled=true",
		storedQueue + "checkConfig: false": "set spool.enabled=true",
		`config: "address {\naccept-when : \"Stored\" # on disk\n}"`: "set spool.enabled=true",

		storedQueue + withSpool + "edge: {replicas: 1}":                    "edge pods have no stable name or volume",
		withSpool + "edge:\n  replicas: 1\n  " + storedQueue:               "edge pods have no stable name or volume",
		withSpool + "router: {spoolDirectory: /dev/shm}":                   "remove spoolDirectory",
		withSpool + "edge: {replicas: 1, router: {spool_directory: /tmp}}": "remove spoolDirectory",

		withSpool + joinedSites:            "mesh.join.storage",
		"spool: {enabled: true, size: 1G}": "/spool/size",
	} {
		must(t, os.WriteFile(file, []byte(openListeners+values), 0o600))
		if out, err := run(t, chart, file); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: want %q, got %.300s", values, want, out)
		}
	}
}

func TestEdgePodsGetNoSpool(t *testing.T) {
	all := render(t, openListeners+withSpool+"edge: {replicas: 1}")
	box := all["Deployment sluice-edge"].Spec.Template.Spec.Containers[0]
	for _, variable := range box.Env {
		if variable.Name == "STATE_DIRECTORY" {
			t.Errorf("edge routers would store jobs in %s", variable.Value)
		}
	}
	for _, mount := range box.VolumeMounts {
		if mount.Name == "spool" {
			t.Error("edge pods mount a volume that they do not have")
		}
	}
}

func TestStoredJobsOutlastTheirPod(t *testing.T) {
	c := newCluster(t, openListeners+storedQueue+withSpool+"replicas: 1\nshutdown: {delaySeconds: 0}")
	sluice := func(router *harness.Binary, args ...string) string {
		out, err := exec.Command(harness.Path(t), append(args, "--url", router.URL(), "--timeout", "60s")...).Output()
		must(t, err)
		return string(out)
	}
	sluice(c.router(0), "send", "jobs", "first", "second")
	c.stop(0)
	if files, _ := filepath.Glob(c.claims["spool-sluice-0"] + "/sluice-0.spool/*.jobs"); len(files) == 0 {
		t.Error("the pod's volume has no jobs")
	}
	if got := sluice(c.router(0), "receive", "jobs", "--count", "2"); got != "first\nsecond\n" {
		t.Errorf("the new pod has delivered %q", got)
	}
}
