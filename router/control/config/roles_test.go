package config

import (
	"strings"
	"testing"
)

// Which roles a router may have depends on its mode.
func TestRoles(t *testing.T) {
	const (
		listens  = "listener {\nhost: ::1\nport: 1\nrole: "
		connects = "connector {\nhost: ::1\nport: 2\nrole: "
	)
	for _, test := range []struct{ mode, entity, role, mistake string }{
		{"standalone", listens, "normal", ""},
		{"standalone", listens, "inter-router", "needs a router with mode: interior"},
		{"standalone", connects, "inter-router", "needs a router with mode: interior"},
		{"standalone", listens, "edge", "needs a router with mode: interior"},
		{"standalone", connects, "edge", "needs a router with mode: edge"},
		{"interior", listens, "inter-router", ""},
		{"interior", connects, "inter-router", ""},
		{"interior", listens, "edge", ""},
		{"interior", connects, "edge", "needs a router with mode: edge"},
		{"edge", listens, "normal", ""},
		{"edge", connects, "edge", ""},
		{"edge", listens, "edge", "needs a router with mode: interior"},
		{"edge", listens, "inter-router", "needs a router with mode: interior"},
		{"edge", connects, "inter-router", "needs a router with mode: interior"},
	} {
		c, problems := LoadText("x.conf", "router {\nid: R\nmode: "+test.mode+"\n}\n"+test.entity+test.role+"\n}\n", Options{})
		var got string
		if problems != nil {
			got = problems.Error()
		}
		if test.mistake == "" && (problems != nil || c == nil) || test.mistake != "" && !strings.Contains(got, test.mistake) {
			t.Errorf("%s router with %q%s: %s", test.mode, test.entity, test.role, got)
		}
	}
}

// What is expected in place of a role that cannot be is what can.
func TestRolesThatAreExpected(t *testing.T) {
	for _, test := range []struct{ mode, entity, want string }{
		{"", "connector {\nrole: inter-router", `x.conf:3:7: error: a connector with role: inter-router needs a router with mode: interior, but no mode is set; set mode: interior in the router section, or role: route-container if the connector goes to a broker`},
		{"mode: edge\n", "connector {\nrole: inter-router", "but the mode of this router is edge; set mode: interior in the router section, or role: edge if the connector goes to an interior router"},
		{"mode: interior\n", "connector {\nrole: edge", "but the mode of this router is interior; set mode: edge in the router section, or role: inter-router if"},
		{"mode: edge\n", "listener {\nrole: inter-router", "but the mode of this router is edge; set mode: interior in the router section, or role: normal if the listener is for clients"},
		// A mode that is none says nothing about roles.
		{"mode: interor\n", "connector {\nrole: inter-router", `x.conf:8:7: error: mode must be standalone, interior or edge, but is "interor"; did you mean interior?`},
		{"mode: egde\n", "connector {\nrole: edge", `did you mean edge?`},
	} {
		text := test.entity + "\nhost: localhost\nport: 2\n}\n"
		text = strings.Replace(text, "\nrole", "\n\nrole", 1)
		_, problems := LoadText("x.conf", text+"router {\n"+test.mode+"id: R\n}\n", Options{})
		var mistakes []string
		for _, p := range problems {
			if !p.Warning {
				mistakes = append(mistakes, p.String())
			}
		}
		if len(mistakes) != 1 || !strings.Contains(mistakes[0], test.want) {
			t.Errorf("%q %q: %q", test.mode, test.entity, mistakes)
		}
	}
}

// A connector that leads back to the same router is a mistake of files that were
// put together.
func TestConnectorsToTheSameRouter(t *testing.T) {
	for _, test := range []struct{ listener, connector, want string }{
		{"host: 127.0.0.1\nport: 55672\nrole: inter-router", "host: 127.0.0.1\nport: 55672\nrole: route-container", "the router would connect to itself: 127.0.0.1:55672 is its own listener on line 5"},
		{"host: 127.0.0.1\nport: 55672\nrole: inter-router", "host: localhost\nport: 55672\nrole: inter-router", "is its own listener on line 5"},
		{"host: 0.0.0.0\nport: 8080\nhttp: yes\nwebsockets: no", "host: 127.0.0.1\nport: 8080\nrole: inter-router", "is its own listener on line 5"},
		{"host: 127.0.0.1\nport: 55672", "host: 127.0.0.1\nport: 55673\nrole: route-container", ""},
		{"host: 127.0.0.1\nport: 55672", "host: r.example\nport: 55672\nrole: inter-router", ""},
	} {
		got := warningsOf("x.conf", "router {\nid: R\nmode: interior\n}\nlistener {\n"+test.listener+"\n}\nconnector {\n"+test.connector+"\n}\n")
		if test.want == "" && got != "" || !strings.Contains(got, test.want) || strings.Count(got, "\n") > 0 {
			t.Errorf("%q and %q: %s", test.listener, test.connector, got)
		}
	}
}

// An interior router's connector may have role normal, but a missing role is probably an oversight.
func TestConnectorOfRoleNormal(t *testing.T) {
	for role, warned := range map[string]bool{"": true, "role: normal": false, "role: route-container": false, "role: inter-router": false} {
		got := warningsOf("x.conf", "router {\nid: R\nmode: interior\n}\nconnector {\nhost: r.example\nport: 5672\n"+role+"\n}\n")
		if strings.Contains(got, "set role: inter-router for a router") != warned {
			t.Errorf("%q: %q", role, got)
		}
	}
}

// An interior router that has another id after each start is another router.
func TestInteriorRoutersNeedAnID(t *testing.T) {
	for _, test := range []struct {
		text   string
		over   Overrides
		warned bool
	}{
		{"mode: interior", Overrides{}, true},
		{"mode: interior\nid: \"\"", Overrides{}, true},
		{"mode: interior\nid: R", Overrides{}, false},
		{"mode: interior", Overrides{ID: "R"}, false},
		{"mode: standalone", Overrides{}, false},
		{"mode: edge", Overrides{}, false},
	} {
		c, problems := LoadText("x.conf", "router {\n"+test.text+"\n}\nlistener {\nhost: ::1\n}\n", Options{Overrides: test.over})
		if problems != nil {
			t.Fatal(problems)
		}
		if got := strings.Contains(c.Warnings.Error(), "x.conf:1:1: warning: the router has no id"); got != test.warned {
			t.Errorf("%+v: %v", test, c.Warnings)
		}
	}
}

// What routers say to each other in open is theirs alone.
func TestOpenPropertiesBetweenRouters(t *testing.T) {
	for _, role := range []string{"inter-router", "edge"} {
		_, problems := LoadText("x.conf", "router {\nid: R\nmode: interior\n}\nlistener {\nhost: ::1\nport: 1\nrole: "+role+"\nopenProperties: {\n\"a\": 1,\n}\n}\n", Options{})
		if problems == nil || !strings.Contains(problems.Error(), "openProperties are not allowed with role: "+role) {
			t.Errorf("%s: %v", role, problems)
		}
	}
}

// The id is a part of addresses: with some ids these would lead elsewhere.
func TestIDsThatAreAddresses(t *testing.T) {
	for _, test := range []struct{ mode, id, want string }{
		{"interior", "a/b", `x.conf:2:5: error: the router id must not have a slash, but is "a/b"`},
		{"interior", "all", `x.conf:2:5: error: the router id must not be "all"`},
		{"interior", "a.b", ""},
		{"edge", "a/b", `x.conf:2:5: warning: clients cannot get replies through this router, because its id "a/b" has a slash`},
		{"edge", "all", ""},
		{"standalone", "a/b", `x.conf:2:5: warning: clients cannot get replies`},
		{"standalone", "all", `x.conf:2:5: warning: clients cannot get replies`},
	} {
		text := "router {\nid: " + test.id + "\nmode: " + test.mode + "\n}\nlistener {\nhost: ::1\n}\nconnector {\nhost: ::1\nport: 1\nrole: " +
			map[string]string{"interior": "inter-router", "edge": "edge", "standalone": "normal"}[test.mode] + "\n}\n"
		if got := mistakesOf("x.conf", text) + warningsOf("x.conf", text); !strings.HasPrefix(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s router %s: %s", test.mode, test.id, got)
		}
		_, problems := LoadText("x.conf", text, Options{Overrides: Overrides{ID: "a/b"}})
		if test.mode == "interior" && !strings.Contains(problems.Error(), "--id: error: the router id must not have a slash") {
			t.Errorf("--id of an %s router: %v", test.mode, problems)
		}
	}
}
