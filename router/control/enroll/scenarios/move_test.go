package scenarios

import (
	"bytes"
	"os"
	"syscall"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

func TestMoveAndRetire(t *testing.T) {
	slow.Test(t)
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		m.add("oslo", enroll.Interior, "paris", true)
		m.add("shop", enroll.Edge, "paris", false)
		m.ok(m.join(m.invite("kiosk", enroll.Edge, "paris"), false)) // offline until paris is gone
		early := m.invite("bern", enroll.Interior, "rome")
		time.Sleep(3 * time.Second)
		m.says(m.dir("paris").Revoke("paris"), "sluice mesh move")
		for to, want := range map[string]string{"shop": "not an interior site", "bern": "has joined, or", "typo": "has joined, or"} {
			_, err := m.dir("paris").Move(m.Context(), to)
			m.says(err, want)
		}
		m.move("paris", "oslo")
		m.move("paris", "oslo")
		m.hasCA("paris", false)
		m.hasCA("oslo", true)
		m.lists("paris rome oslo* shop kiosk", "paris", "rome", "oslo", "shop")
		m.says(m.dir("paris").Revoke("shop"), `at site "oslo"`)
		m.says(m.inviteAt("oslo", "riga", enroll.Edge).Via, "oslo:1")
		m.ok(m.join(early, true))

		m.exclude("oslo", "paris")
		m.stop("paris")
		m.start("kiosk")
		m.start("bern")
		time.Sleep(2 * time.Minute)
		m.connected("shop", "bern", "oslo", "rome")
		m.connected("kiosk", "bern", "oslo", "rome")
		m.stop("rome")
		m.start("rome")
		time.Sleep(2 * time.Minute)
		m.noProblems("rome", "oslo", "shop", "kiosk")
		m.says(m.routers["rome"].Connectors()[0].Message, `site "paris" has been revoked`)
	})
}

func TestMoveWaitsForASiteThatIsConnecting(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), true))
		_, err := m.dir("paris").Move(m.Context(), "rome")
		m.says(err, "check that its router runs")
		moved := make(chan error)
		go func() {
			_, err := m.dir("paris").Move(m.Context(), "rome")
			moved <- err
		}()
		time.Sleep(2 * time.Second)
		m.start("rome")
		m.ok(<-moved)
		m.hasCA("rome", true)
	})
}

func TestRetirementCutsNobodyOff(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		m.add("shop", enroll.Edge, "paris", false)
		m.move("paris", "rome")
		port, _ := m.ports.Load("rome:1")
		m.ports.Store("rome:1", syscall.EHOSTUNREACH)
		_, err := m.dir("rome").Exclude(m.Context(), "paris", false)
		m.says(err, "would be cut off: shop;")
		m.lists("paris rome* shop", "rome")
		m.ports.Store("rome:1", port)
		m.exclude("rome", "paris")
		time.Sleep(5 * time.Second)
		m.connected("shop", "rome")
	})
}

// The first site has no connector, so after a move nothing leads from it to the CA.
func TestFirstSiteRenewsAfterAMove(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		m.move("paris", "rome")
		m.stop("paris")
		time.Sleep(2 * lifetime)
		m.start("paris")
		time.Sleep(lifetime)
		m.connected("paris", "rome")
	})
}

func TestChangedAddress(t *testing.T) {
	slow.Test(t)
	for _, c := range []struct {
		name, site string
		before     bool // the site moves
	}{{"first site, announced", "paris", true}, {"first site, gone", "paris", false}, {"other site, announced", "rome", true}, {"other site, gone", "rome", false}} {
		t.Run(c.name, func(t *testing.T) {
			withCA(t, func(m *mesh) {
				m.add("rome", enroll.Interior, "paris", true)
				m.add("shop", enroll.Edge, "paris", true)
				m.add("kiosk", enroll.Edge, c.site, false)
				time.Sleep(2 * time.Second)
				m.says(m.dir("paris").Update("rome", enroll.Update{Address: new(at("paris"))}), "has the address")
				update := func() { m.ok(m.dir("paris").Update(c.site, enroll.Update{Address: new(at("new"))})) }
				if c.before {
					update()
					time.Sleep(5 * time.Second)
					m.connected("shop", "paris", "rome")
				}
				m.stop(c.site)
				m.start(c.site, "listener: [{host: "+c.site, "listener: [{host: new")
				if !c.before {
					update()
				}
				time.Sleep(45 * time.Second)
				m.connected("shop", "paris", "rome")
				m.connected("kiosk", c.site)
				m.noProblems("paris", "rome", "shop", "kiosk")
			})
		})
	}
}

func TestEditedAddressIsPublished(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		path := m.dir("paris").Path("sites.json")
		text, err := os.ReadFile(path)
		m.ok(err)
		m.ok(os.WriteFile(path, bytes.Replace(text, []byte("rome:1"), []byte("new:1"), 1), 0o600))
		time.Sleep(3 * time.Second)
		m.says(m.listing("rome", "rome").Address, "new:1")
		m.ok(os.WriteFile(path, text, 0o600)) // an older file is no edit
		time.Sleep(3 * time.Second)
		m.says(m.listing("paris", "rome").Address, "new:1")
	})
}
