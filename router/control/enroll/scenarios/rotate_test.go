package scenarios

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/router/listen"
	"sluice/tests/harness/slow"
)

// handshake reports why a router refuses the certificate in a directory, or why that directory's CAs refuse the router's.
func (m *mesh) handshake(dir, address string, verify bool) error {
	d := m.dir(dir)
	pair, err := tls.LoadX509KeyPair(d.Path(enroll.CertFile), d.Path(enroll.KeyFile))
	m.ok(err)
	c := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"sluice-crl/1"}}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	p, err := listen.Dialer{Sockets: m, TLS: c}.Dial(m.Context(), address)
	m.ok(err)
	defer func() { _ = p.Conn.Close() }()
	if _, err := p.Conn.Read(make([]byte, 1)); err != nil || !verify {
		return err
	}
	roots := x509.NewCertPool()
	text, err := os.ReadFile(d.Path(enroll.CAFile))
	m.ok(err)
	roots.AppendCertsFromPEM(text)
	_, err = p.TLS.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots})
	return err
}

func TestRotation(t *testing.T) {
	slow.UnderRace(t)
	withCA(t, func(m *mesh) {
		paris := m.dir("paris")
		m.add("rome", enroll.Interior, "paris", true)
		m.add("shop", enroll.Edge, "rome", false)
		m.ok(m.join(m.invite("oslo", enroll.Interior, "paris"), true)) // offline throughout
		time.Sleep(2 * time.Second)
		m.copyDir("paris", "old-paris")
		m.copyDir("shop", "old-shop")
		before := m.connected("rome", "paris", "shop")
		_, err := paris.FinishRotation(m.Context(), true)
		m.says(err, "never been rotated")

		for round := range 2 {
			old := m.issuerOf("paris")
			pending, err := paris.StartRotation(m.Context())
			m.says(fmt.Sprint(pending.Sites, err), "[oslo] <nil>")
			if !m.listing("paris", "oslo").OldCertificate || m.listing("paris", "shop").OldCertificate {
				m.Error("the list does not say who has an old certificate")
			}
			if round == 0 {
				m.ok(m.handshake("old-shop", "rome:1", true))
				m.add("kiosk", enroll.Edge, "paris", false)
			}
			_, err = paris.FinishRotation(m.Context(), false)
			m.says(err, "CA's router: oslo;")
			_, err = paris.FinishRotation(m.Context(), true)
			m.ok(err)
			for _, name := range []string{"paris", "rome", "shop", "kiosk"} {
				if m.issuerOf(name) == old {
					m.Errorf("%s has its old certificate", name)
				}
			}
			m.says(m.handshake("old-shop", "rome:1", false), "unknown certificate authority")
		}
		if !slices.Equal(before, m.connected("rome", "paris", "shop")) {
			m.Error("the rotation dropped a connection")
		}
		m.start("oslo")
		time.Sleep(20 * time.Second)
		m.connected("oslo", "paris", "rome")

		m.ok(m.dir("old-paris").Revoke("shop")) // signed by the first key, with the highest number
		stale, err := os.ReadFile(m.dir("old-paris").Path(enroll.CRLFile))
		m.ok(err)
		m.ok(os.WriteFile(m.dir("rome").Path(enroll.CRLFile), stale, 0o600))
		time.Sleep(5 * time.Second)
		m.stop("shop")
		m.start("shop")
		m.connected("rome", "oslo", "paris", "shop")
		m.noProblems("paris", "rome", "oslo", "shop")
		_, err = m.dir("rome").Restore(m.Context(), m.dir("old-paris"))
		m.says(err, "since its last rotation began")
	})
}

func TestClientsFollowARestoreAndARotation(t *testing.T) {
	withCA(t, func(m *mesh) {
		paris, via := m.dir("paris"), enroll.JoinOptions{Sockets: m}
		m.add("rome", enroll.Interior, "paris", true)
		m.copyDir("paris", "backup")
		join := func(name string) {
			_, err := m.dir(name).JoinClient(m.Context(), m.invite(name, enroll.Client, "rome"), via)
			m.ok(err)
		}
		renew := func(name string, newCA bool) {
			m.Helper()
			s, err := m.dir(name).RenewClient(m.Context(), via)
			if m.ok(err); !s.NewCertificate || s.NewCA != newCA {
				m.Errorf("%s: %+v", name, s)
			}
		}
		join("prompt")
		join("late")
		time.Sleep(2 * time.Second)
		m.stop("paris")
		m.copyDir("backup", "paris")
		m.start("paris")
		time.Sleep(6 * time.Second)
		renew("prompt", false)
		_, err := paris.StartRotation(m.Context())
		m.ok(err)
		renew("prompt", true)
		join("new")
		_, err = paris.FinishRotation(m.Context(), false)
		m.says(err, `"sluice mesh renew": late;`)
		_, err = paris.FinishRotation(m.Context(), true)
		m.ok(err)
		renew("late", true)
		m.exclude("paris", "new")
		_, err = m.dir("new").RenewClient(m.Context(), via)
		m.says(err, "has been revoked")
	})
}

func TestRestoreABackupFromTheOverlap(t *testing.T) {
	slow.UnderRace(t)
	for _, site := range []string{"paris", "rome"} {
		withCA(t, func(m *mesh) {
			m.add("rome", enroll.Interior, "paris", true)
			_, err := m.dir("paris").StartRotation(m.Context())
			m.ok(err)
			m.copyDir("paris", "backup")
			_, err = m.dir("paris").FinishRotation(m.Context(), false)
			m.ok(err)
			m.add("shop", enroll.Edge, "rome", false)
			m.stop("paris")
			m.copyDir("backup", "paris")
			if site == "paris" {
				_, err = m.dir(site).FinishRotation(m.Context(), true)
			} else {
				_, err = m.dir(site).Restore(m.Context(), m.dir("backup"))
			}
			m.ok(err)
			m.start("paris")
			time.Sleep(20 * time.Second)
			m.connected("rome", "paris", "shop")
			m.hasCA("paris", site == "paris")
			m.exclude(site, "shop")
			m.connected("rome", "paris")
		})
	}
}
