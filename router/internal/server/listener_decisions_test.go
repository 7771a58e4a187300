package server

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
)

// A failure after the dial shows that the other router is there, so later failures are no longer taken for its restart.
func TestOnlyFailedDialsAreExpectedOfARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, read := &net.OpError{Op: "dial", Err: io.EOF}, &net.OpError{Op: "read", Err: io.EOF}
		expected := expectRestarts()
		equal(t, "dial, read, dial", []bool{expected(dial), expected(read), expected(dial)}, []bool{true, false, false})
		expected = expectRestarts()
		time.Sleep(restartGrace)
		equal(t, "a dial after the grace period", expected(dial), false)
	})
}

func TestRoleOfAPeerWithoutAnEdgeCertificate(t *testing.T) {
	_, p := paris(t, "")
	site, err := x509.ParseCertificate(p.Client("", false).Certificates[0].Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	l := &listener{cfg: &config.Listener{Role: config.RoleInterRouter, AcceptEdges: true}, profile: p}
	for name, state := range map[string]*tls.ConnectionState{"no TLS": nil, "no certificate": {}, "interior": {PeerCertificates: []*x509.Certificate{site}}} {
		equal(t, name, l.roleFor(state), config.RoleInterRouter)
	}
}

func TestOnlyASiteSignsStatements(t *testing.T) {
	if _, _, err := loaded(t, "router: {id: R}").SignAsSite([]byte("statement")); err == nil {
		t.Error("a router outside a mesh has signed")
	}
}
