package e2e

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestProblems_AddressDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		configs := map[string]config.Config{}
		const waypoint, drift = "address {\nprefix: q\nwaypoint: yes\n}\n", "address-drift q/#"
		with := func(text string) bubble.Options {
			return bubble.Options{Configure: func(c *config.Config) {
				c.Addresses = loadConfig(t, text+"listener {\nhost: localhost\n}\n").Addresses
				configs[c.Router.ID] = *c
			}}
		}
		reload := func(r *bubble.Router, text string) {
			c := configs[r.ID]
			with(text).Configure(&c)
			orPanic(r.Reload(&c))
			time.Sleep(2 * time.Second)
		}
		m := bubble.NewMesh(t, with(waypoint), "A", "B").Line()
		a, b, e := m.Router("A"), m.Router("B"), m.AddEdge(with(""), "E")
		cable := e.Join(b)
		time.Sleep(2 * time.Second)
		wantProblems(t, "E differs", a)
		wantProblems(t, "E differs", b, drift)
		wantProblems(t, "E differs", e, drift)

		reload(e, waypoint)
		reload(a, "address {\nprefix: q\nwaypoint: yes\ndistribution: closest\n}\n")
		wantProblems(t, "A differs", a, drift)
		wantProblems(t, "A differs", e)
		if p := b.Inside().Problems(); len(p) != 1 || p[0].Text != `address "q/#" is a balanced waypoint at router B, but a closest waypoint at router A` {
			t.Errorf("%+v", p)
		}

		reload(a, waypoint)
		reload(e, "")
		cable.Cut()
		wantProblems(t, "A agrees again", a)
		if got := problems(b); slices.Contains(got, drift) {
			t.Errorf("after E has left: %q", got)
		}
	})
}
