package tlsprofile

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
)

func (a *authority) revoke(t *testing.T, name string, certs ...*x509.Certificate) {
	t.Helper()
	l := &x509.RevocationList{Number: big.NewInt(time.Now().UnixNano()), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, c := range certs {
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: c.SerialNumber, RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, l, a.cert, a.key)
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, a.file(name), "X509 CRL", der)
}

// Peers whose certificate has been revoked are refused, on both sides, as soon as the list says so.
// The list of another authority leaves the status unknown.
func TestRevocation(t *testing.T) {
	a, stranger := newAuthority(t, "ca"), newAuthority(t, "ca")
	server, client := a.issue(t, "server", pkix.Name{CommonName: "server"}), a.issue(t, "client", pkix.Name{CommonName: "client"})
	profiles := map[string]*Profile{}
	renewed := 0
	for _, name := range []string{"server", "client"} {
		a.revoke(t, name+".crl")
		spec := a.spec(name)
		spec.CloseOutdated, spec.CRLFile = true, a.file(name+".crl")
		p, err := New(spec, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		p.Renewed = func() { renewed++ }
		profiles[name] = p
	}
	want := func(what, want string) {
		t.Helper()
		for _, p := range profiles {
			if _, err := p.Reload(); err != nil {
				t.Fatal(err)
			}
		}
		_, err := handshake(t, profiles["server"].Server(tls.RequireAndVerifyClientCert), profiles["client"].Client("localhost", true))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}
	want("nobody is revoked", "")
	a.revoke(t, "server.crl", client)
	want("the client is", "certificate")
	a.revoke(t, "server.crl", server)
	want("the server's own is no business of its list", "")
	a.revoke(t, "client.crl", server)
	want("the server is", "CN=server has been revoked")
	stranger.dir = a.dir
	stranger.revoke(t, "client.crl", server)
	want("somebody else says so", "allowMissingCrl")
	if renewed != 4 || profiles["server"].Generation() != 3 {
		t.Errorf("renewed %d times, generation %d", renewed, profiles["server"].Generation())
	}
}
