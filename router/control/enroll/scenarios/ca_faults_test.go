package scenarios

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/router/control/enroll/internal/overlay"
)

func TestRestoreDoesNotReviveARevokedToken(t *testing.T) {
	for _, site := range []string{"paris", "rome"} {
		withCA(t, func(m *mesh) {
			paris := m.dir("paris")
			m.add("rome", enroll.Interior, "paris", true)
			for _, name := range []string{"again", "open"} {
				m.ok(m.join(m.invite(name, enroll.Edge, "rome"), false))
				m.ok(paris.Revoke(name))
				m.ok(os.RemoveAll(string(m.dir(name))))
			}
			tokens := map[string]enroll.Token{}
			for _, name := range []string{"used", "cancelled", "again", "open"} {
				tokens[name] = m.invite(name, enroll.Edge, "rome")
			}
			m.copyDir("paris", "backup")
			m.ok(m.join(tokens["used"], false))
			m.ok(os.RemoveAll(string(m.dir("used"))))
			for _, name := range []string{"used", "cancelled", "again"} {
				m.ok(paris.Revoke(name))
			}
			time.Sleep(3 * time.Second)
			if m.stop("paris"); site == "paris" {
				m.copyDir("backup", "paris")
				m.start("paris")
			} else {
				_, err := m.dir(site).Restore(m.Context(), m.dir("backup"))
				m.ok(err)
			}
			time.Sleep(10 * time.Second)
			for _, name := range []string{"used", "cancelled", "again"} {
				m.says(m.join(tokens[name], false), "has been revoked")
			}
			m.ok(m.join(tokens["open"], false))
		})
	}
}

func TestSiteThatCannotWriteDoesNotConfirm(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		m.add("oslo", enroll.Interior, "paris", true)
		_, err := m.dir("paris").StartRotation(m.Context())
		m.ok(err)
		m.stop("oslo")
		revive := killAt(m.dir("rome"), 0)
		defer revive()
		revocation, err := m.dir("paris").Exclude(m.Context(), "oslo", false)
		m.ok(err)
		m.says(revocation.Unconfirmed, "[rome]")
		left, err := m.dir("paris").FinishRotation(m.Context(), false)
		m.ok(err)
		m.says(left.Sites, "[rome]")
		m.says(m.routers["rome"].Inside().Problems(), "cannot store")
		revive()
		time.Sleep(time.Minute)
		m.noProblems("rome")
	})
}

// The CA has issued the certificate, but the site could not store it.
func TestRotationWaitsForASiteThatCannotWrite(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		revive := killAt(m.dir("rome"), 0)
		defer revive()
		pending, err := m.dir("paris").StartRotation(m.Context())
		m.ok(err)
		m.says(pending.Sites, "rome")
		_, err = m.dir("paris").FinishRotation(m.Context(), false)
		m.says(err, "rome;")
		revive()
		time.Sleep(15 * time.Second)
		_, err = m.dir("paris").FinishRotation(m.Context(), false)
		m.ok(err)
	})
}

func TestRetirementOfTheSecondHub(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("shop", enroll.Edge, "paris", false) // the oldest after paris
		m.add("rome", enroll.Interior, "paris", true)
		m.add("oslo", enroll.Interior, "paris", true)
		m.move("paris", "oslo")
		m.exclude("oslo", "paris")
		m.stop("paris")
		port, _ := m.ports.Load("oslo:1")
		m.ports.Store("oslo:1", os.ErrDeadlineExceeded)
		m.stop("shop")
		m.start("shop")
		time.Sleep(10 * time.Second)
		m.connected("shop", "rome")
		_, err := m.dir("oslo").Exclude(m.Context(), "rome", false)
		m.says(err, "would be cut off: shop;")
		m.ports.Store("oslo:1", port)
		m.stop("oslo")
		m.exclude("oslo", "shop") // nobody depends on it, so that needs no router
	})
}

func TestCommandRightAfterARestore(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		m.add("oslo", enroll.Interior, "paris", true)
		m.copyDir("paris", "backup")
		time.Sleep(3 * time.Second)
		m.stop("paris")
		_, err := m.dir("rome").Restore(m.Context(), m.dir("backup"))
		m.ok(err)
		m.lists("paris rome* oslo", "oslo")
		m.move("rome", "oslo")
	})
}

func TestMoveAmongTheOffersOfKilledCommands(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		ctx, cancel := context.WithCancel(m.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			for ctx.Err() == nil {
				_, _ = m.dir("paris").Ask(ctx, overlay.Request{Kind: "ca-offer", To: "rome"})
			}
		}()
		defer func() {
			cancel()
			<-done
		}()
		m.move("paris", "rome")
	})
}

func TestKilledMoveLeavesNothingBehind(t *testing.T) {
	withCA(t, func(m *mesh) {
		paris, rome := m.dir("paris"), m.dir("rome")
		m.add("rome", enroll.Interior, "paris", true)
		revive := killAt(paris, 0)
		_, err := paris.Move(m.Context(), "rome")
		revive()
		m.says(err, "killed")
		reply := paris.Path("AAAAAAAAAAAAAAAAAAAAAAAAAA.reply")
		m.ok(os.WriteFile(reply, nil, 0o600))
		m.ok(os.Chtimes(reply, time.Now(), time.Now()))
		m.stop("paris")
		if time.Sleep(130 * time.Second); !rome.Has("ca-incoming.json") {
			m.Error("the staged files are gone although the move may have been committed")
		}
		m.start("paris")
		time.Sleep(70 * time.Second)
		m.hasCA("rome", false)
		m.hasCA("paris", true)
		if paris.Has(filepath.Base(reply)) {
			m.Error("the reply has not expired")
		}
	})
}

func TestRestoreWithTheListOfAnotherSite(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris"), false))
		m.copyDir("paris", "backup")
		m.exclude("paris", "shop")
		m.stop("paris")
		m.stop("rome")
		m.copyDir("backup", "paris")
		list, err := os.ReadFile(m.dir("rome").Path(enroll.CRLFile))
		m.ok(err)
		m.ok(os.WriteFile(m.dir("paris").Path(enroll.CRLFile), list, 0o600))
		m.start("paris")
		m.start("shop")
		m.connected("paris")
	})
}

// The former holder still has the key, and cannot learn that it is revoked.
func TestStrandedSiteDoesNotAskARevokedOne(t *testing.T) {
	withCA(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", true)
		time.Sleep(2 * time.Second)
		m.stop("paris")
		_, err := m.dir("rome").Restore(m.Context(), m.dir("paris"))
		m.ok(err)
		m.exclude("rome", "paris")
		m.ok(m.dir("paris").Update("rome", enroll.Update{Address: new(at("elsewhere"))}))
		m.ports.Delete("rome:1")
		m.start("paris")
		time.Sleep(70 * time.Second)
		m.says(m.listing("rome", "rome").Address, "rome:1")
	})
}
