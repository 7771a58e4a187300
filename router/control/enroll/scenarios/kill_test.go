package scenarios

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

// Each command is killed at each of its writes, with the router of that directory, and then repeated.
func TestCommandsSurviveAKill(t *testing.T) {
	slow.Test(t)
	rotate := func(m *mesh) error {
		_, err := m.dir("paris").StartRotation(m.Context())
		return err
	}
	finish := func(m *mesh) error {
		_, err := m.dir("paris").FinishRotation(m.Context(), false)
		return err
	}
	move := func(m *mesh) error {
		_, err := m.dir("paris").Move(m.Context(), "rome")
		return err
	}
	rotated := func(m *mesh) {
		m.ok(errors.Join(rotate(m), finish(m)))
		m.says(m.issuerOf("rome"), m.issuerOf("paris"))
	}
	moved := func(m *mesh) {
		m.hasCA("paris", false)
		m.hasCA("rome", true)
		m.lists("paris rome* shop", "paris", "rome")
		m.exclude("rome", "shop")
	}
	for name, c := range map[string]struct {
		killed       string
		prepare, run func(*mesh) error
		check        func(*mesh)
	}{
		"revoke": {
			"paris", nil, func(m *mesh) error { return m.dir("paris").Revoke("shop") },
			func(m *mesh) { m.lists("paris* rome", "paris", "rome") },
		},
		"update": {
			"paris", nil, func(m *mesh) error { return m.dir("paris").Update("shop", enroll.Update{Users: new(true)}) },
			func(m *mesh) { m.says(m.listing("rome", "shop").Users, "true") },
		},
		"join": {
			"paris", nil, nil, func(m *mesh) { m.lists("paris* rome shop kiosk", "paris", "rome") },
		},
		"move from":            {"paris", nil, move, moved},
		"move to":              {"rome", nil, move, moved},
		"move in the overlap":  {"rome", rotate, move, moved},
		"rotate":               {"paris", nil, rotate, rotated},
		"rotate at the others": {"rome", nil, rotate, rotated},
		"finish":               {"paris", rotate, finish, rotated},
		"finish at the others": {"rome", rotate, finish, rotated},
		"restore": {"rome", nil, func(m *mesh) error {
			_, err := m.dir("rome").Restore(m.Context(), m.dir("backup"))
			return err
		}, moved},
	} {
		for n, killed := int64(0), true; killed; n++ {
			killed = false
			t.Run(fmt.Sprint(name, "/", n), func(t *testing.T) {
				withCA(t, func(m *mesh) {
					m.copyDir("paris", "backup")
					m.add("rome", enroll.Interior, "paris", true)
					m.add("shop", enroll.Edge, "paris", false)
					run := c.run
					if run == nil {
						token := m.invite("kiosk", enroll.Edge, "paris")
						run = func(m *mesh) error { return m.join(token, false) }
					} else if c.prepare != nil {
						m.ok(c.prepare(m))
					}
					revive := killAt(m.dir(c.killed), n)
					_ = run(m)
					m.stop(c.killed)
					killed = revive() && n < 30
					m.start(c.killed)
					time.Sleep(8 * time.Second)
					m.ok(run(m))
					time.Sleep(3 * time.Second)
					c.check(m)
				})
			})
		}
	}
}

func TestInitAndInviteSurviveAKill(t *testing.T) {
	for n, killed := int64(0), true; killed; n++ {
		d := enroll.Dir(t.TempDir())
		run := func() (err error) {
			if !d.Has(enroll.ConfigFile) {
				err = d.InitWith("paris", at("paris"), time.Hour, []string{"paris.example:5671"}, []byte("#\n"))
			}
			if err == nil {
				_, err = d.Invite("rome", enroll.Edge, enroll.Address{}, time.Now().Add(time.Hour))
			}
			return err
		}
		revive := killAt(d, n)
		_ = run()
		killed = revive()
		if err := run(); err != nil {
			t.Fatalf("after a kill at write %d: %v", n, err)
		}
		if sites, err := d.Sites(); len(sites) != 2 || sites[0].State != "joined" {
			t.Errorf("after a kill at write %d: %v, %v", n, sites, err)
		}
	}
}
