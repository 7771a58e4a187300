package e2e

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

func TestProblems_DriftOfOtherSettings(t *testing.T) {
	const (
		route   = "linkRoute {\nprefix: q\ndirection: in\n}\n"
		enabled = "policy {\nenableVhostPolicy: yes\n}\n"
	)
	address := func(attribute string) string { return "address {\nprefix: q\n" + attribute + "\n}\n" }
	vhost := func(name, group, attributes string) string {
		return "vhost {\nhostname: " + name + "\ngroups: {\n" + group + ": {\nremoteHosts: *\n" + attributes + "\n}\n}\n}\n"
	}
	base := enabled + vhost("v", "g", "users: ann, bob")
	for _, c := range []struct {
		name, a, b string
		edge       bool   // B is an edge router
		want       string // at A, with | between problems; B reports as much
	}{
		{"redeliver", address("redeliver: yes"), address(""), false, `redeliver of address "q/#" is yes at router A, but not set at router B`},
		{"priority", address("priority: 1"), address("priority: 2"), true, `priority of address "q/#" is 1 at router A, but 2 at router B`},
		{"fallback", address("enableFallback: yes"), "", true, `enableFallback of address "q/#" is yes`},
		{"unsettled", "", address("unsettledTimeoutSeconds: 5"), false, `unsettledTimeoutSeconds of address "q/#" is not set at router A, but 5`},
		{"patience", address("multicastPatienceSeconds: 3"), "", false, "multicastPatienceSeconds of"},
		{"stall", address("stallTimeoutSeconds: 0"), "", false, `stallTimeoutSeconds of address "q/#" is 0`},
		{"several", address("priority: 1\nredeliver: yes"), "", false, `address "q/#" differs between router A and router B in priority, redeliver`},
		{"a default that is written", address("stallTimeoutSeconds: 20"), "", false, ""},
		{"marks", address("waitingHighCount: 20000"), "", false, ""},
		{"an edge router's own address", "", address("redeliver: yes"), true, ""},

		{"route", "", route, false, `linkRoute "q/#" with direction in exists at router B, but not at router A`},
		{"both directions", "", route + strings.Replace(route, ": in", ": out", 1), false,
			`linkRoute "q/#" with direction in exists at router B|linkRoute "q/#" with direction out exists at router B`},
		{"route missing at an edge router", route, "", true, `linkRoute "q/#" with direction in exists at router A, but not at router B`},
		{"an edge router's own route", "", route, true, ""},
		{"the broker's router", "linkRoute {\nname: n\npattern: q.#\ndirection: in\ncontainerId: broker\naddExternalPrefix: x\n}\n" + route, route, false, ""},

		{"enabled", base, "", false, "enableVhostPolicy of the policy section is yes at router A, but no at router B"},
		{"an edge router's own policy", "", base, true, ""},
		{"vhosts without effect", "policy {\nenableVhostPolicy: no\n}\n" + vhost("v", "g", ""), "", false, ""},
		{"vhost", base + vhost("w", "g", ""), base, false, `vhost "w" exists at router A, but not at router B`},
		{"users", base, enabled + vhost("v", "g", "users: ann"), false, `group "g" of vhost "v" differs between router A and router B in users`},
		{"right", base, enabled + vhost("v", "g", "users: bob, ann\nallowTap: yes"), false, `allowTap of group "g" of vhost "v" is no at router A, but yes`},
		{"rate", base, enabled + vhost("v", "g", "users: bob, ann\nmaxMessagesPerSecond: 50"), false, `maxMessagesPerSecond of group "g" of vhost "v"`},
		{"user-id", base, enabled + vhost("v", "g", "users: bob, ann\nrequireUserId: yes"), false, `requireUserId of group "g" of vhost "v"`},
		{"size of the router", base, strings.Replace(base, "yes\n", "yes\nmaxConnections: 9\n", 1), false, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkDrift(t, c.a, c.b, c.edge, c.want) })
		})
	}
}

func checkDrift(t *testing.T, textA, textB string, edge bool, want string) {
	configs := map[string]config.Config{}
	configure := func(c *config.Config, text string) *config.Config {
		given := loadConfig(t, text+"listener {\nhost: localhost\n}\n")
		c.Addresses, c.LinkRoutes, c.Policy, c.Vhosts = given.Addresses, given.LinkRoutes, given.Policy, given.Vhosts
		configs[c.Router.ID] = *c
		return c
	}
	with := bubble.Options{Configure: func(c *config.Config) { configure(c, map[string]string{"A": textA, "B": textB}[c.Router.ID]) }}
	var a, b *bubble.Router
	if edge {
		m := bubble.NewMesh(t, with, "A")
		a, b = m.Router("A"), m.AddEdge(with, "B")
		b.Join(a)
	} else {
		m := bubble.NewMesh(t, with, "A", "B").Line()
		a, b = m.Router("A"), m.Router("B")
	}
	drifts := func(r *bubble.Router) []measure.Problem {
		time.Sleep(2 * time.Second)
		return slices.DeleteFunc(r.Inside().Problems(), func(p measure.Problem) bool { return p.Kind != measure.AddressDrift })
	}
	atA, atB := drifts(a), drifts(b)
	if want == "" && len(atA)+len(atB) == 0 {
		return
	}
	texts := strings.Split(want, "|")
	for i, text := range texts {
		if want == "" || len(atA) != len(texts) || len(atB) != len(texts) || !strings.HasPrefix(atA[i].Text, text) || atA[i].Cause != atB[i].Cause {
			t.Fatalf("want %q; A has %+v, and B has %+v", want, atA, atB)
		}
	}
	c := configs["B"]
	orPanic(b.Reload(configure(&c, textA)))
	if left := append(drifts(a), drifts(b)...); len(left) > 0 {
		t.Errorf("after B has got A's settings: %+v", left)
	}
}
