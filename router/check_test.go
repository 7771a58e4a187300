package router

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/schema"
	"sluice/tests/harness/slow"
)

// A router starts with whatever "sluice check" accepts: what keeps it from that is a mistake in the file, at the line of the attribute.
func TestRoutersStartWithWhatIsChecked(t *testing.T) {
	slow.UnderRace(t)
	t.Chdir(t.TempDir()) // for log files
	const interior = "router {\nmode: interior\nid: R\n}\n"
	for kind, text := range map[string]string{
		"router":                 "router {\nid: R\n%s\n}\n",
		"router interior":        "router {\nid: R\nmode: interior\n%s\n}\n",
		"router edge":            "router {\nid: R\nmode: edge\n%s\n}\n",
		"listener":               interior + "listener {\nhost: 127.0.0.1\nport: 0\n%s\n}\n",
		"listener http":          "listener {\nhost: 127.0.0.1\nport: 0\nhttp: yes\n%s\n}\n",
		"connector":              interior + "connector {\nhost: 127.0.0.1\nport: 1\n%s\n}\n",
		"sslProfile":             "sslProfile {\nname: p\n%s\n}\n",
		"authServicePlugin":      "authServicePlugin {\nname: p\nhost: 127.0.0.1\n%s\n}\n",
		"oauthProvider":          "oauthProvider {\nname: p\nissuer: https://x.example\naudiences: z\n%s\n}\n",
		"log":                    "log {\nmodule: SERVER\n%s\n}\n",
		"policy":                 "policy {\nenableVhostPolicy: yes\n%s\n}\n",
		"vhost":                  "policy {\nenableVhostPolicy: yes\n}\nvhost {\nhostname: h\n%s\n}\nvhost {\nhostname: yes\n}\n",
		"vhost patterns":         "policy {\nenableVhostPolicy: yes\nenableVhostNamePatterns: yes\n}\nvhost {\nhostname: h\n%s\n}\nvhost {\nhostname: *.#\n}\n",
		"vhostUserGroupSettings": "policy {\nenableVhostPolicy: yes\n}\nvhost {\nhostname: h\ngroups: {\nadmin: {\nusers: a\n%s\n}\n}\n}\n",
		"address":                "address {\n%s\n}\n",
		"linkRoute":              "linkRoute {\ndirection: in\n%s\n}\n",
		"autoLink":               "autoLink {\naddress: h\ndirection: in\n%s\n}\n",
		"exchange":               "exchange {\naddress: h\nname: n\n%s\n}\n",
		"binding":                "exchange {\naddress: h\nname: n\n}\nbinding {\nexchangeName: n\nnextHopAddress: b\n%s\n}\n",
	} {
		section, _, _ := strings.Cut(kind, " ")
		e := schema.ByFileName(section)
		if e == nil {
			e = schema.ByName(section) // a group, which is no section
		}
		started := 0
		for _, attribute := range e.Settable() {
			for _, value := range []string{
				"0", "4294967295", "yes", "YES.", "all", "a/b", "a..b", "*", "#.*", "http://a", "10.0.0.9-10.0.0.1", "[::1]", "192.0.2.1", "IPv6", "syslog",
			} {
				isName := strings.Trim(value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.") == "" && strings.Trim(value, "0123456789.-") != ""
				if isName && (attribute == "host" || attribute == "remoteHosts" || attribute == "proxyProtocolFrom") {
					continue // a name server would be asked
				}
				line := attribute + ": " + value
				c, _ := config.LoadText("x.conf", fmt.Sprintf(text, line), config.Options{Probe: true})
				if c == nil || strings.Contains(c.Warnings.Error(), "cannot start on this machine") {
					continue
				}
				started++
				logs := logging.New(logging.Options{})
				if err := logs.Apply(c.LogSettings()); err != nil {
					t.Errorf("%s with %s: %v", kind, line, err)
				}
				logs.Close()
				r, err := New(Options{Config: c, Logs: logging.Discard()})
				if err != nil && line == "port: syslog" && strings.Contains(err.Error(), "permission denied") {
					continue // port 514 is privileged
				}
				if err != nil {
					t.Errorf("%s with %s: %v", kind, line, err)
					continue
				}
				_ = r.Close()
			}
		}
		if started == 0 {
			t.Errorf("%s: no value is accepted", kind)
		}
	}
}
