package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// Policies in the form that configurations of Qpid Dispatch have.
func TestPolicy(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "more.json"), []byte(`[["vhost", {"hostname": "more", "groups": {"$default": {"remoteHosts": "*", "sources": ["a", "b"]}}}],
		["listener", {"host": "::1"}]]`), 0o600)
	c := load(t, "x.json", `[["listener", {"host": "::1", "policyVhost": "more"}],
		["policy", {"maxConnections": 20, "enableVhostPolicy": "true", "policyDir": "`+dir+`"}],
		["vhost", {"hostname": "photos", "aliases": "a, b", "maxConnections": 50, "maxConnectionsPerUser": 5, "allowUnknownUser": true, "groups": {
			"users": {"users": "u1, u2", "remoteHosts": "10.0.0.0-10.0.0.255, ::1", "maxConnectionsPerUser": 7, "maxSenders": 0,
				"allowDynamicSource": true, "allowWaypointLinks": false, "sources": "public, tmp-${user}", "targetPattern": "a.#"}}}]]`)
	if p := c.Policy; p.MaxConnections != 20 || !p.Enabled || p.DefaultVhost != "$default" {
		t.Errorf("%+v", p)
	}
	if len(c.Vhosts) != 2 || c.Vhosts[1].Hostname != "more" || !reflect.DeepEqual(c.Vhosts[1].Groups[0].Sources, []string{"a", "b"}) {
		t.Fatalf("%+v", c.Vhosts)
	}
	if w := c.Warnings.Error(); !strings.Contains(w, "listener has no effect here, because files in policyDir can have only vhost sections") {
		t.Error(w)
	}
	v := c.Vhosts[0]
	if len(v.Written) != 1 {
		t.Errorf("%v", v.Written)
	}
	v.Pos, v.Groups[0].Pos, v.Written = Position{}, Position{}, nil
	want := Vhost{
		Hostname: "photos", Aliases: []string{"a", "b"}, MaxConnections: 50, PerUser: 5, PerHost: 65535, AllowUnknownUser: true,
		Groups: []Group{{
			Name: "users", Users: []string{"u1", "u2"}, RemoteHosts: []string{"10.0.0.0-10.0.0.255", "::1"}, PerUser: 7, PerHost: -1,
			MaxReceivers: 2147483647, AllowDynamicSource: true, AllowFallbackLinks: true, AllowSharedSubscriptions: true, SharingOmitted: true, AllowDynamicLinkRoutes: true, AllowAdminStatusUpdate: true,
			Sources: []string{"public", "tmp-${user}"}, Targets: []string{"a.#"}, TargetPatterns: true,
		}},
	}
	if !reflect.DeepEqual(v, want) {
		t.Errorf("got  %+v\nwant %+v", v, want)
	}
}

// A rule that cannot hold is a mistake.
func TestPolicy_Mistakes(t *testing.T) {
	group := func(s string) string {
		return "vhost {\nhostname: h\ngroups: {\ng: {\nremoteHosts: *\n" + s + "\n}\n}\n}\n"
	}
	for text, want := range map[string]string{
		group("sources: a\nsourcePattern: b"):                   "both sources and sourcePattern are given",
		group("targets: ${user}${user}"):                        "more than once",
		group("targetPattern: a.${user}.b"):                     "must have ${user} as its first or last word",
		group("users: a\n}\nh: {\nremoteHosts: *\nusers: b, a"): `user "a" is in the groups "g" and "h"`,
		group("maxSender: 1"):                                   "did you mean maxSenders",
		group("") + "vhost {\nhostname: i\naliases: h\n}\n":     `the vhost on line 1 already has the name "h"`,
		"policy {\npolicyDir: /nowhere\n}\n":                    "policyDir: /nowhere does not exist",
	} {
		if got := mistakesOf("x.conf", text); !strings.Contains(got, want) {
			t.Errorf("%s\ngot %s\nwant %s", text, got, want)
		}
	}
}

// What Qpid Dispatch takes without a word is a warning.
func TestPolicy_Warnings(t *testing.T) {
	const listener = "listener {\nhost: ::1\n}\n"
	group := func(s string) string {
		return "policy {\nenableVhostPolicy: yes\n}\nvhost {\nhostname: h\ngroups: {\ng: {\nremoteHosts: *\n" + s + "\n}\n}\n}\n"
	}
	for text, want := range map[string]string{
		"vhost {\nhostname: h\ngroups: {\ng: {\nremoteHosts: *\nmaxConnections: 1\n}\n}\n}\n": "maxConnections has no effect in a group; set it in the vhost",
		"vhost {\nhostname: h\ngroups: {\ng: {\nusers: a\n}\n}\n}\n":                          `group "g" has no remoteHosts`,
		group("users: CN=a, O=b, C=c"):                                                        `the comma makes "CN=a" and "O=b" two users`,
		group("sources: a b"):                                                                 `"a b" is one address with a space in it`,
		group(""):                                                                             `group "g" has no users`,
		strings.Replace(group(""), "g: {", "$default: {", 1):                                  `group "$default" has no effect`,
		"policy {\nenableVhostPolicy: yes\n}\nconnector {\nhost: ::1\nport: 1\npolicyVhost: i\n}\n":                                                                          `there is no vhost "i", so this connector`,
		"policy {\nenableVhostPolicy: yes\n}\nlistener {\nhost: ::1\nport: 1\npolicyVhost: i\n}\nvhost {\nhostname: i\ngroups: {\ng: {\nusers: *\nremoteHosts: *\n}\n}\n}\n": `any client of the listener on line 1 can get the rights of this vhost`,
	} {
		if got := warningsOf("x.conf", listener+text); !strings.Contains(got, want) {
			t.Errorf("%s\ngot %s\nwant %s", text, got, want)
		}
	}
}

// Groups without users are for those whom a token names, and two users may both have certificates.
func TestPolicy_NoWarnings(t *testing.T) {
	const vhost = "listener {\nhost: ::1\n}\npolicy {\nenableVhostPolicy: yes\n}\nvhost {\nhostname: h\ngroups: {\ng: {\nremoteHosts: *\n"
	for _, text := range []string{
		vhost + "users: CN=a, CN=b\n}\n}\n}\n",
		vhost + "}\n}\n}\noauthProvider {\nname: p\nissuer: https://h/\naudiences: a\ngroupsClaim: g\n}\n",
	} {
		if got := warningsOf("x.conf", text); got != "" {
			t.Errorf("%s\ngot %s", text, got)
		}
	}
}

// An explicit no differs from the default, because it binds edge routers too.
func TestGroup_UserIDProxyDenied(t *testing.T) {
	load := func(line string) *Vhost {
		c, problems := LoadText("x.conf", "vhost {\nhostname: h\ngroups: {\ng: {\nremoteHosts: *\n"+line+"\n}\n}\n}\npolicy {\nenableVhostPolicy: yes\n}\n", Options{})
		if c == nil {
			t.Fatal(problems)
		}
		return &c.Vhosts[0]
	}
	denied := load("allowUserIdProxy: no")
	for _, line := range []string{"", "allowUserIdProxy: yes"} {
		other := load(line)
		if other.Groups[0].DenyUserIDProxy || !denied.Groups[0].DenyUserIDProxy {
			t.Errorf("%q gives %+v, and no gives %+v", line, other.Groups, denied.Groups)
		}
		if changes := GroupChanges(other, denied); len(changes) != 1 || len(changes[0].Attributes) != 1 {
			t.Errorf("changes from %q: %+v", line, changes)
		}
	}
}
