package config

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"sluice/router/control/schema"
)

func TestSizesTakeSuffixes(t *testing.T) {
	c := load(t, "a.yaml", `
listener: {host: localhost, maxFrameSize: 64Ki}
policy: {enableVhostPolicy: yes, maxMessageSize: 1Mi}
vhost: {hostname: v, maxMessageSize: 2M, groups: {g: {maxMessageSize: 1k, maxFrameSize: 4Gi, maxSessionWindow: 1GiB}}}`)
	g := c.Vhosts[0].Groups[0]
	got := fmt.Sprint(c.Listeners[0].MaxFrameSize, c.Policy.MaxMessageSize, c.Vhosts[0].MaxMessageSize, g.MaxMessageSize, g.MaxFrameSize, g.MaxSessionWindow)
	if got != "65536 1048576 2000000 1000 4294967295 1073741824" {
		t.Error(got)
	}
	size := regexp.MustCompile("(Size|Bytes|Window)$")
	for _, e := range schema.Entities() {
		for _, a := range e.Attributes {
			if a.Settable() && size.MatchString(a.Name) && a.Type != schema.Bytes {
				t.Errorf("%s.%s takes no suffix", e.Name, a.Name)
			}
		}
	}
}

func TestMissingValueIsAnError(t *testing.T) {
	for _, section := range schema.FileNames() {
		for _, name := range schema.ByFileName(section).Settable() {
			for file, format := range map[string]string{"a.conf": "%s {\n%s:\n}\n", "a.yaml": "%s:\n  %s:\n", "b.yaml": "%s: {%s: ~}", "a.json": `[["%s", {"%s": null}]]`} {
				if file != "a.conf" && nullable(section, name) {
					continue
				}
				if c, problems := LoadText(file, fmt.Sprintf(format, section, name), Options{}); c != nil || !strings.Contains(problems.Error(), name) {
					t.Errorf("%s.%s in %s: %v", section, name, file, problems)
				}
			}
		}
	}
}

func TestNullIsTheDefaultUnlessThatLiftsARestriction(t *testing.T) {
	const text = "listener:\n  host: localhost\n  cost: NULL\n  openProperties: NULL\n"
	for null, warnings := range map[string]int{"null": 0, "~": 0, "": 2} {
		c := load(t, "a.yaml", strings.ReplaceAll(text, "NULL", null))
		if c.Listeners[0].Cost != 1 || strings.Count(c.Warnings.Error(), "has no value") != warnings {
			t.Errorf("%q: cost %d, %v", null, c.Listeners[0].Cost, c.Warnings)
		}
		for _, guard := range []string{
			"listener:\n  authenticatePeer: ", "listener:\n  requireSsl: ", "listener:\n  host: ", "listener:\n  peerIds: ",
			"connector:\n  sslProfile: ", "policy:\n  enableVhostPolicy: ", "policy:\n  maxConnections: ",
		} {
			if c, problems := LoadText("a.yaml", guard+null+"\n", Options{}); c != nil || !strings.Contains(problems.Error(), "has no value") {
				t.Errorf("%q: %v", guard+null, problems)
			}
		}
	}
	if got, _ := ConfText("a.json", `[["listener", {"cost": null, "requireSsl": null}]]`); got != "listener {\n    requireSsl:\n}\n" {
		t.Errorf("converted to %q", got)
	}
}

func TestEmptyText(t *testing.T) {
	for text, valid := range map[string]bool{
		`listener: {authenticatePeer: ""}`: false, `listener: {saslMechanisms: " "}`: false, `listener: {policyVhost: ""}`: false,
		`sslProfile: {name: p, crlFile: ""}`: false, `binding: {exchangeName: "", nextHopAddress: a}`: false,
		`vhost: {hostname: v, groups: {g: {maxSenders: ~}}}`: false,
		`listener: {host: "", allowInsecure: yes}`:           true, `policy: {defaultVhost: ""}`: true, "policy: {enableVhostPolicy: yes}\n" + `vhost: {hostname: v, groups: {g: {sources: ""}}}`: true,
	} {
		if c, problems := LoadText("a.yaml", text+"\nrouter:\n  id: r\n", Options{}); (c != nil) != valid {
			t.Errorf("%s: %v", text, problems)
		}
	}
}

func TestProblemsHideSecrets(t *testing.T) {
	for _, text := range []string{
		`connector: {saslPassword: [hunter2]}`, `connector: {saslPasword: hunter2}`, `sslProfile: {name: p, password: {a: hunter2}}`,
		`connector: {host: "amqp://u:hunter2@h:1"}`, `connector: {host: "u:hunter2@h"}`, `listener: {failoverUrls: "amqp://u:hunter2@h"}`,
		`router: {traceCollector: "http://u:hunter2 x@h"}`, `router: {traceCollector: "htp://hunter2@h?key=hunter2"}`,
		`router: {traceCollector: "ftp://u:hunter2@h"}`, `oauthProvider: {name: o, audiences: a, issuer: "https://u:hunter2@h"}`,
		`connector: {host: "amqp://u:hunter2@h", saslUsername: u}`, `authServicePlugin: {name: s, authService: "amqp://u:hunter2@h:1"}`,
	} {
		if c, problems := LoadText("a.yaml", text+"\npolicy:\n  maxConnections: 1\n", Options{}); c != nil || strings.Contains(problems.Error(), "hunter2") {
			t.Errorf("%s: %v", text, problems)
		}
	}
}

func TestPolicyDirNamesIgnoredFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a.conf", "vhosts.yaml", "README"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := load(t, "a.conf", "policy {\npolicyDir: .\n}\nlistener {\nhost: ::1\n}\n")
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings.Error(), `"vhosts.yaml" is ignored`) {
		t.Error(c.Warnings)
	}
}
