package scenarios

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router"
	"sluice/router/control/enroll"
	"sluice/router/listen"
	"sluice/tests/harness/slow"
)

func TestRenewalAfterTheClockWasAhead(t *testing.T) {
	root := t.TempDir()
	for _, phase := range []func(*mesh){ // each starts at the same fake time
		func(m *mesh) {
			m.init("paris")
			m.stop("paris")
			time.Sleep(1000 * time.Hour)
			m.start("paris")
		},
		func(m *mesh) {
			m.start("paris")
			m.add("rome", enroll.Interior, "paris", false)
			m.connected("paris", "rome")
		},
	} {
		synctest.Test(t, func(t *testing.T) { phase(&mesh{T: t, root: root, routers: map[string]*router.Router{}}) })
	}
}

func TestRevocationSurvivesARestoredCA(t *testing.T) {
	withMesh(t, func(m *mesh) {
		paris, backup := m.dir("paris"), m.root+"/backup"
		m.add("rome", enroll.Interior, "paris", false)
		for _, name := range []string{"shop", "kiosk"} {
			m.ok(m.join(m.invite(name, enroll.Edge, "paris"), false))
		}
		m.ok(os.CopyFS(backup, os.DirFS(string(paris))))
		m.ok(paris.Revoke("shop"))
		time.Sleep(2 * time.Second)
		m.stop("paris")
		m.ok(os.RemoveAll(string(paris)))
		m.ok(os.Rename(backup, string(paris)))
		m.ok(paris.Revoke("kiosk")) // the newest CRL, without shop
		m.start("paris")
		time.Sleep(6 * time.Second)
		for _, name := range []string{"paris", "rome"} {
			sites, _ := m.dir(name).Sites()
			m.says(sites, "shop edge revoked")
			m.says(sites, "kiosk edge revoked")
		}
	})
}

func TestRelayThroughASiteThatJoinedAgain(t *testing.T) {
	slow.Bulk(t) // many TLS handshakes
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		m.ok(m.join(m.invite("oslo", enroll.Interior, "rome"), false))
		m.stop("rome")
		m.ok(m.dir("paris").Revoke("rome"))
		m.ok(os.RemoveAll(string(m.dir("rome"))))
		m.add("rome", enroll.Interior, "paris", true) // now newer than oslo, so they connect to each other
		m.start("oslo")
		time.Sleep(5 * time.Second)
		m.ok(m.join(m.invite("shop", enroll.Edge, "oslo"), false))

		m.stop("paris")
		synctest.Wait()
		m.says(m.join(m.invite("kiosk", enroll.Edge, "oslo"), false), "CA cannot be reached")
	})
}

// The sslProfile reads a new CRL later than the member, and never if it cannot be stored.
func TestRevokedSiteCannotReturnAsAClient(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), false))
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris"), false))
		m.start("rome", "role: inter-router, acceptEdges: true", "role: normal")
		m.start("shop", "paris", "rome", "role: edge", "role: normal")
		time.Sleep(2 * time.Second)
		m.connected("rome", "paris", "shop")
		m.ok(os.Remove(m.dir("rome").Path(enroll.CAFile)))
		m.ok(m.dir("paris").Revoke("shop"))
		time.Sleep(4 * time.Second)
		m.connected("rome", "paris")
		m.says(m.routers["shop"].Connectors()[0].Failure, "has been revoked")
	})
}

func TestUnreadPongsDoNotOutlastTheRequestTimeout(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.stop("paris")
		m.start("paris", "acceptEdges", "websocketTunnel")
		tunnel := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"sluice-enroll/1"}}
		p, err := listen.Dialer{Sockets: m, WebSocket: "/", TunnelTLS: tunnel}.Dial(m.Context(), "paris:1")
		m.ok(err)
		socket := p.Conn
		for {
			layer, ok := socket.(interface{ NetConn() net.Conn })
			if !ok {
				break
			}
			socket = layer.NetConn()
		}
		defer func() { _ = socket.Close() }()
		m.ok(socket.SetDeadline(time.Now().Add(time.Minute)))
		ping := append([]byte{0x89, 0x80 | 125}, make([]byte, 4+125)...)
		if _, err := socket.Write(bytes.Repeat(ping, 20_000)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			m.Errorf("the router has not closed the connection: %v", err)
		}
	})
}

func TestCRLConnectionsPerSiteAreBounded(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris"), false))
		pair, err := tls.LoadX509KeyPair(m.dir("shop").Path(enroll.CertFile), m.dir("shop").Path(enroll.KeyFile))
		m.ok(err)
		d := listen.Dialer{Sockets: m, TLS: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"sluice-crl/1"}, Certificates: []tls.Certificate{pair}}}
		connect := func(served bool) net.Conn {
			p, err := d.Dial(m.Context(), "paris:1")
			m.ok(err)
			m.Cleanup(func() { _ = p.Conn.Close() })
			if _, err := p.Conn.Read(make([]byte, 1)); (err == nil) != served {
				m.Errorf("read: %v; want a CRL: %v", err, served)
			}
			return p.Conn
		}
		first := connect(true)
		for _, served := range []bool{true, true, true, false} {
			connect(served)
		}
		m.ok(first.Close())
		synctest.Wait()
		connect(true)
	})
}

// alsoTo is an edit that adds a connector.
func alsoTo(site string) []string {
	return []string{"connector: [", "connector: [{name: " + site + ", host: " + site + ", port: 1, role: inter-router, sslProfile: m}, "}
}

func TestRelayBacktracks(t *testing.T) {
	slow.Bulk(t) // many TLS handshakes
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), false))
		m.start("rome", "host: paris", "host: nowhere")
		m.add("oslo", enroll.Interior, "paris", false)
		m.ok(m.join(m.invite("bern", enroll.Interior, "oslo"), false))
		m.start("bern", alsoTo("rome")...) // older than oslo, and a dead end
		m.connected("bern", "oslo", "rome")
		replaced := m.invite("shop", enroll.Edge, "bern")
		token := m.invite("shop", enroll.Edge, "bern")
		m.says(m.join(replaced, false), "the token is not valid")
		m.ok(m.join(token, false))
		m.start("shop")
		m.ports.Delete("rome:1") // still connected, but dials fail
		time.Sleep(lifetime / 2)
		if m.routers["shop"].Inside().Certificates()[0].Overdue {
			m.Error("the renewal has not reached the CA")
		}
	})
}

func TestFailingCRLExchangeIsAProblem(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), false))
		port, _ := m.ports.Load("paris:1")
		time.AfterFunc(100*time.Millisecond, func() { m.ports.Delete("paris:1") }) // admits only the AMQP connection
		m.start("rome")
		time.Sleep(3 * time.Second)
		m.connected("rome", "paris")
		m.says(m.routers["rome"].Inside().Problems(), "cannot exchange the mesh's CRL with paris:1")
		m.ports.Store("paris:1", port)
		time.Sleep(5 * time.Second)
		if problems := m.routers["rome"].Inside().Problems(); len(problems) > 0 {
			m.Errorf("after recovery: %v", problems)
		}
	})
}

func TestReadyAloneOnlyIfNoPeerExists(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), false))
		m.stop("paris")
		m.ports.Store("paris:1", &net.DNSError{IsTimeout: true})
		m.start("rome", alsoTo("rome")...)
		check := m.routers["rome"].Inside().CheckRollout
		m.says(check("rome"), "has not joined")
		m.says(check("typo"), "does not name a connector")
		for _, err := range []error{&net.DNSError{IsNotFound: true}, os.ErrDeadlineExceeded} { // and stays ready while the peer starts
			m.ports.Store("paris:1", err)
			time.Sleep(5 * time.Second)
			if why := check("rome"); why != "" {
				m.Errorf("%v: %s", err, why)
			}
		}
	})
}
