package migrate

import (
	"strings"
	"testing"

	"sluice/router/control/config"
)

// Each file that is refused as unsafe is converted, and the report names what stays open.
func TestUnsafeAccessIsConverted(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "users", "alice:{plain}pw\n")
	const (
		policy   = "router: {id: A, mode: interior}\npolicy: {enableVhostPolicy: yes, enableVhostNamePatterns: yes}\n"
		login    = "host: localhost, authenticatePeer: yes, saslUsersFile: users"
		confined = "vhost: {hostname: v, groups: {g: {users: alice, remoteHosts: '*', sources: a, allowDynamicSource: yes}}}\n"
	)
	for _, c := range []struct {
		name, text string
		want       []string // one for each line of the report
	}{
		{"old.yaml", policy + confined + "listener: [{port: 1, " + login + "}, {port: 2, role: inter-router, " + login + "}]", []string{"peerIds: *\n"}},
		{"old.yaml", policy + confined + "listener: {role: edge, " + login + "}", []string{"peerIds: *\n"}},
		{"old.yaml", policy + strings.Replace(confined, "sources: a", "sources: '*'", 1) + "listener: {role: edge, " + login + "}", nil},
		{"old.yaml", policy + confined + "listener: {role: edge, host: localhost}", nil},
		{"old.yaml", policy + "vhost: {hostname: '#.example.com', tenant: yes}", []string{`aliases: "#.example.com"`}},
		{"old.yaml", "connector: {name: b, port: 1, role: route-container}\nlinkRoute: {prefix: $cbs, direction: in, connection: b}", []string{"connectionPerClient: no\n"}},
		{"old.yaml", policy + "vhost: {hostname: v, groups: {g: {sourcePattern: ['topic://a/#', b], targets: 'topic://a/*, c, queue://a/*'}}}", []string{`"/#",`, `"/*, c, `, `, /*"`}},
		{"old.conf", "policy {\nenableVhostPolicy: yes\n}\nvhost {\nhostname: v\ngroups: {\ng: {\nsourcePattern: a, topic://a/#\n}\n}\n}\n", []string{"sourcePattern: a, /#\n"}},
	} {
		p := upgrade(t, c.name, c.text)
		if converted, problems := config.LoadText("new.conf", p.Text, config.Options{}); p.Config == nil || converted == nil || len(p.Open) != len(c.want) {
			t.Errorf("%s\n%v %v\n%q\n%s", c.text, p.Mistakes, problems, p.Open, p.Text)
			continue
		}
		for _, want := range c.want {
			if !strings.Contains(p.Text, want) {
				t.Errorf("%q is missing in\n%s", want, p.Text)
			}
		}
		if again := upgrade(t, "new.conf", p.Text); len(again.Open) > 0 || again.Config == nil {
			t.Errorf("%s: a second migration adds %q; %v", c.text, again.Open, again.Mistakes)
		}
	}
}

func TestUpgradeReportsNarrowerRights(t *testing.T) {
	const (
		clients = "listener: {host: localhost}\n"
		edges   = "router: {id: A, mode: interior}\nlistener: {role: edge, authenticatePeer: no}\n"
		tokens  = "oauthProvider: {name: p, issuer: 'https://idp', audiences: a, groupsClaim: groups}\n" + clients
		broker  = "connector: {name: b, port: 1, role: route-container}\n"
	)
	group := func(attributes string) string {
		return "policy: {enableVhostPolicy: yes}\nvhost: {hostname: v, groups: {g: {remoteHosts: '*', " + attributes + "}}}"
	}
	for words, files := range map[string]map[string]bool{
		"set allowSharedSubscriptions: yes": {
			clients + group("users: '*', sources: a"): true, edges + group("users: shop, sources: a"): true,
			clients + group("users: ann, sources: a"): false, edges + group("users: '*', sources: '*'"): false,
			edges + group("users: '*', sources: a, allowSharedSubscriptions: no"): false,
		},
		"lists its users": {tokens + group("users: ann"): true, tokens + group("sources: a"): false, clients + group("users: ann"): false},
		"Edge routers on other hosts": {
			edges + group("targets: $management"): true, edges + group("targets: a"): false, clients + group("targets: $management"): false,
		},
		"cannot send tokens": {
			broker + "linkRoute: {pattern: '#', direction: in, connection: b}": true, broker + "linkRoute: {prefix: a, direction: in, connection: b}": false,
		},
	} {
		for text, want := range files {
			p := upgrade(t, "old.yaml", text)
			if got := strings.Contains(strings.Join(p.Rights, "\n"), words); got != want || p.Config == nil {
				t.Errorf("%s\nreports %q: %v; %v", text, words, got, p.Mistakes)
			}
		}
	}
}
