package scenarios

import (
	"bytes"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

// afterBackup leaves paris stopped, and restored from a backup that knows only a rome that has been replaced since.
func afterBackup(m *mesh) {
	m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), true))
	m.invite("oslo", enroll.Interior, "paris")
	m.copyDir("paris", "backup")
	m.ok(m.dir("paris").Revoke("rome"))
	m.ok(os.RemoveAll(string(m.dir("rome"))))
	time.Sleep(2 * time.Second)
	m.add("rome", enroll.Interior, "paris", true)
	m.add("oslo", enroll.Interior, "paris", true)
	m.add("shop", enroll.Edge, "paris", true)
	m.ok(m.dir("paris").Update("shop", enroll.Update{Users: new(true), ClientHosts: &[]string{"shop.example:5671"}}))
	time.Sleep(4 * time.Second)
	m.stop("paris")
	m.copyDir("backup", "paris")
}

func TestRestoredCARecoversTheSites(t *testing.T) {
	slow.Test(t)
	for name, c := range map[string]struct {
		before func(*mesh, enroll.Dir) // the router has heard from any site
		want   string
		peers  []string // of shop
	}{
		"no command":        {func(*mesh, enroll.Dir) {}, "paris* rome oslo shop", []string{"oslo", "paris", "rome"}},
		"invite a lost one": {func(m *mesh, _ enroll.Dir) { m.invite("shop", enroll.Edge, "paris") }, "paris* rome oslo shop", []string{"oslo", "paris", "rome"}},
		"revoke a replaced": {func(m *mesh, d enroll.Dir) { m.ok(d.Revoke("rome")) }, "paris* oslo shop", []string{"oslo", "paris"}},
		"revoke an invited": {func(m *mesh, d enroll.Dir) { m.ok(d.Revoke("oslo")) }, "paris* rome shop", []string{"paris", "rome"}},
		"update a replaced": {
			func(m *mesh, d enroll.Dir) { m.ok(d.Update("rome", enroll.Update{Address: new(at("nowhere"))})) },
			"paris* rome oslo shop", []string{"oslo", "paris", "rome"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCA(t, func(m *mesh) {
				afterBackup(m)
				m.says(m.dir("paris").Revoke("shop"), "there is no site")
				c.before(m, m.dir("paris"))
				m.start("paris")
				time.Sleep(10 * time.Second)
				m.lists(c.want, "paris", "shop")
				m.connected("shop", c.peers...)
				if s := m.listing("paris", "shop"); !s.Users || len(s.ClientHosts) != 1 {
					m.Errorf("shop: %+v", s)
				}
				m.exclude("paris", "shop")
				time.Sleep(time.Second)
				m.connected("shop")
			})
		})
	}
}

func TestRestoredCARenewsARecoveredSite(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.copyDir("paris", "backup")
		m.add("rome", enroll.Interior, "paris", true)
		m.stop("paris")
		m.copyDir("backup", "paris")
		m.start("paris")
		time.Sleep(lifetime)
		if c, err := m.dir("rome").Certificate(); err != nil || time.Until(c.NotAfter) < lifetime/2 {
			m.Errorf("rome has not renewed: %v", err)
		}
	})
}

// The only site that knows of a later one is two hops away, and comes back after the CA has signed higher numbers.
func TestSiteKeepsAListThatTheCAHasLost(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		m.add("oslo", enroll.Interior, "rome", false)
		m.copyDir("paris", "backup")
		m.copyDir("rome", "backup-rome")
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris"), false))
		time.Sleep(2 * time.Second)
		for _, name := range []string{"oslo", "rome", "paris"} {
			m.stop(name)
		}
		m.copyDir("backup", "paris")
		m.copyDir("backup-rome", "rome")
		m.start("paris")
		m.start("rome")
		m.ok(m.join(m.invite("kiosk", enroll.Edge, "paris"), false))
		time.Sleep(2 * time.Second)
		m.stop("paris")
		m.start("oslo")
		time.Sleep(5 * time.Second)
		m.lists("paris* rome oslo shop", "oslo")
		m.says(m.routers["oslo"].Inside().Problems(), "two lists of the sites differ")
		m.start("paris")
		time.Sleep(20 * time.Second)
		m.lists("paris* rome oslo shop kiosk", "paris", "rome", "oslo")
		m.exclude("paris", "shop") // they have never run, which is a problem too
		m.exclude("paris", "kiosk")
		m.noProblems("oslo")
	})
}

func TestRestoreAtAnotherSite(t *testing.T) {
	for _, revoked := range []bool{false, true} {
		withCA(t, func(m *mesh) {
			m.copyDir("paris", "backup")
			m.add("rome", enroll.Interior, "paris", true)
			m.add("shop", enroll.Edge, "paris", true)
			m.ok(m.join(m.invite("kiosk", enroll.Edge, "paris"), true))
			time.Sleep(3 * time.Second)
			m.stop("paris")
			_, err := m.dir("shop").Restore(m.Context(), m.dir("backup"))
			m.says(err, "not an interior site")
			_, err = m.dir("rome").Restore(m.Context(), m.dir("shop"))
			m.says(err, "has no ca.key")
			_, err = m.dir("rome").Restore(m.Context(), m.dir("backup"))
			m.ok(err)
			time.Sleep(3 * time.Second)
			m.lists("paris rome* shop kiosk", "rome", "shop")
			want := "paris rome* shop"
			if revoked {
				m.exclude("rome", "paris")
				want = "rome* shop kiosk"
			}
			time.Sleep(time.Second)
			m.ok(m.dir("paris").Revoke("kiosk")) // a second writer, with the highest number
			m.start("paris")
			time.Sleep(15 * time.Second)
			m.hasCA("paris", false)
			m.lists(want, "rome", "shop")
			m.says(m.dir("paris").Revoke("shop"), "sluice mesh restore")
		})
	}
}

// withVersion1 has directories that an earlier release made: paris, where rome was replaced, shop joined and oslo was
// invited after the backup. The clock starts where they were written.
func withVersion1(t *testing.T, f func(m *mesh, start func(string))) {
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{T: t, root: t.TempDir(), routers: map[string]*router.Router{}}
		m.ok(os.CopyFS(m.root, os.DirFS("testdata/version1")))
		c, err := m.dir("shop").Certificate()
		m.ok(err)
		time.Sleep(time.Until(c.NotBefore.Add(time.Hour + time.Minute)))
		f(m, func(name string) {
			text, err := os.ReadFile(m.dir(name).Path(enroll.ConfigFile))
			m.ok(err)
			c, problems := config.LoadText("sluice.conf", string(bytes.ReplaceAll(text, []byte("/tmp/mesh-v1"), []byte(m.root))), config.Options{})
			if c == nil {
				m.Fatal(problems)
			}
			r, err := router.Start(router.Options{Config: c, Sockets: m})
			m.ok(err)
			m.routers[name] = r
			m.Cleanup(func() { _ = r.Close() })
		})
	})
}

func TestVersion1OpensWhole(t *testing.T) {
	withVersion1(t, func(m *mesh, start func(string)) {
		before, err := os.ReadFile(m.dir("paris").Path("sites.json"))
		m.ok(err)
		for _, name := range []string{"paris", "rome", "shop"} {
			start(name)
		}
		time.Sleep(5 * time.Second)
		m.connected("shop", "paris", "rome")
		m.lists("paris* rome shop", "paris", "rome", "shop")
		m.says(m.listing("paris", "oslo").State, "invited")
		if after, _ := os.ReadFile(m.dir("paris").Path("sites.json")); !bytes.Equal(before, after) {
			m.Errorf("sites.json has changed, so the earlier release may refuse it:\n%s", after)
		}
		m.move("paris", "rome")
		m.exclude("rome", "paris")
		_, err = m.dir("rome").StartRotation(m.Context())
		m.ok(err)
		_, err = m.dir("rome").FinishRotation(m.Context(), false)
		m.ok(err)
		m.connected("shop", "rome")
	})
}

// The newer list has no serial numbers, so the CA takes the certificates from the connections.
func TestRestoreFromVersion1(t *testing.T) {
	for _, revokeFirst := range []bool{false, true} {
		withVersion1(t, func(m *mesh, start func(string)) {
			m.copyDir("backup", "paris")
			want, peers := "paris* rome shop", []string{"rome", "shop"}
			if revokeFirst {
				m.ok(m.dir("paris").Revoke("rome"))
				want, peers = "paris* shop", []string{"shop"}
			}
			for _, name := range []string{"paris", "rome", "shop"} {
				start(name)
			}
			time.Sleep(15 * time.Second)
			m.lists(want, "paris", "shop")
			m.connected("paris", peers...)
			if m.listing("paris", "shop").Expires.IsZero() {
				m.Error("the CA does not have the certificate of shop")
			}
			m.exclude("paris", "shop")
			time.Sleep(time.Second)
			m.connected("shop")
		})
	}
}
