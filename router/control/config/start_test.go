package config

import (
	"path/filepath"
	"strings"
	"testing"
)

// What would keep a router from starting is a mistake at its line.
func TestMistakesOfTheStart(t *testing.T) {
	const policy = "policy {\nenableVhostPolicy: yes\n}\n"
	group := func(line string) string {
		return "vhost {\nhostname: h\ngroups: {\ng: {\nremoteHosts: *\n" + line + "\n}\n}\n}\n"
	}
	for text, want := range map[string]string{
		"listener {\nhost: ::1\nproxyProtocolFrom: 10.0.0.1, 10.0.0.9-10.0.0.1\n}\n": `3:20: error: proxyProtocolFrom: "10.0.0.9-10.0.0.1" ends before it begins; use 10.0.0.1-10.0.0.9`,
		"listener {\nhost: ::1\nproxyProtocolFrom: proxy.example\n}\n":               "",
		"listener {\nhost: 127.0.0.1\nsocketAddressFamily: IPv6\n}\n":                "3:22: error: socketAddressFamily is IPv6, but host is an IPv4 address",
		"listener {\nhost: ::1\nsocketAddressFamily: IPv4\n}\n":                      "3:22: error: socketAddressFamily is IPv4, but host is an IPv6 address",
		"listener {\nhost: ::\nsocketAddressFamily: IPv4\nallowInsecure: yes\n}\n":   "",

		"listener {\nhost: *\n}\n":                                                           "2:7: error: host must be a host name or IP address, but is \"*\"; use 0.0.0.0 for all",
		"address {\nprefix: topic://orders/created\n}\n":                                     `2:9: error: prefix "topic://orders/created" is a URL`,
		policy + group("sourcePattern: a..b"):                                                `9:16: error: sourcePattern must have only one . or / between words, but is "a..b"`,
		policy + strings.Replace(group(""), "remoteHosts: *", "remoteHosts: 10.0.0.0/33", 1): `8:14: error: remoteHosts: "10.0.0.0/33" is not an IP address`,
		strings.Replace(policy, "yes", "no", 1) + strings.Replace(group(""), "remoteHosts: *", "remoteHosts: 10.0.0.0/33", 1):         "", // the rules are not in force
		policy + "vhost {\nhostname: Shop.example\n}\nvhost {\nhostname: b\naliases: shop.example.\n}\n":                              `8:11: error: the vhost on line 4 already has the name "shop.example"`,
		strings.Replace(policy, "}", "enableVhostNamePatterns: yes\n}", 1) + "vhost {\nhostname: a\naliases: a..b\n}\n":               `7:10: error: aliases must have only one . or / between words`,
		strings.Replace(policy, "}", "enableVhostNamePatterns: yes\n}", 1) + "vhost {\nhostname: #.*\n}\nvhost {\nhostname: *.#\n}\n": `9:11: error: "*.#" matches the same hosts as the vhost on line 5`,
		strings.Replace(policy, "}", "enableVhostNamePatterns: yes\n}", 1) + "vhost {\nhostname: a.b\naliases: a.b, A.B\n}\n":         "",
	} {
		if got := mistakesOf("x.conf", text); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
}

// Whether this machine has an address is asked only if the router would start on it.
func TestProbe(t *testing.T) {
	for text, want := range map[string]string{
		"host: 192.0.2.1": `x.conf:2:7: warning: the router cannot start on this machine now: it has no address "192.0.2.1"`,
		"host: 127.0.0.1": "",
		"host: localhost": "",
		"host: \"\"":      "",
	} {
		text = "listener {\n" + text + "\nallowInsecure: yes\n}\n"
		c, problems := LoadText("x.conf", text, Options{Probe: true})
		if c == nil {
			t.Fatal(problems)
		}
		if got := c.Warnings.Error(); want == "" && strings.Contains(got, "this machine") || !strings.Contains(got, want) {
			t.Errorf("%s: %s", text, got)
		}
		if got := mistakesOf("x.conf", text); got != "" {
			t.Errorf("%s without a probe: %s", text, got)
		}
	}
}

func TestProbeOfTheSpoolDirectory(t *testing.T) {
	for dir, warns := range map[string]bool{"start_test.go": true, "testdata": false, "absent/too": false} {
		c, problems := LoadText("x.conf", "router {\nid: R\nspoolDirectory: "+dir+"\n}\n", Options{Probe: true})
		if c == nil {
			t.Fatal(problems)
		}
		if got := c.Warnings.Error(); strings.Contains(got, "x.conf:3:17: warning: the router cannot start") != warns {
			t.Errorf("%s: %s", dir, got)
		}
	}
}

func TestSpoolDirectoryIsRelativeToItsFile(t *testing.T) {
	elsewhere := t.TempDir()
	for dir, want := range map[string]string{"spool": filepath.Join("site", "spool"), elsewhere: elsewhere} {
		c, problems := LoadText(filepath.Join("site", "x.yaml"), "router: {id: R, spoolDirectory: '"+dir+"'}", Options{})
		if c == nil {
			t.Fatal(problems)
		}
		if got := c.Router.SpoolDirectory; got != want {
			t.Errorf("%s is taken for %s, want %s", dir, got, want)
		}
	}
}

// What stays on the machine needs no encryption.
func TestSecretsOfConnectors(t *testing.T) {
	for host, refused := range map[string]bool{"127.0.0.1": false, "localhost": false, "::1": false, "broker.example": true, "10.0.0.1": true} {
		for _, login := range []string{"saslUsername: a\nsaslPassword: env:HOME", "saslTokenFile: /dev/null"} {
			got := mistakesOf("x.conf", "connector {\nhost: "+host+"\nport: 1\n"+login+"\n}\n")
			if strings.Contains(got, "in clear text") != refused {
				t.Errorf("%s, %s: %s", host, login, got)
			}
		}
	}
	if got := warningsOf("x.conf", "connector {\nhost: ::1\nport: 1\nprotocolFamily: IPv4\n}\n"); !strings.Contains(got, "4:17: warning: the connector cannot connect") {
		t.Error(got)
	}
}
