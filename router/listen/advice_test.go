package listen

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestAdviceForFailures(t *testing.T) {
	anonymous, known := new(HTTPProxy), &HTTPProxy{Username: "u"}
	explained := func(err error) string { return explainTLS(err, "sslProfile", "").Error() }
	unauthorized := x509.CertificateInvalidError{Reason: x509.NotAuthorizedToSign}
	named := unauthorized
	named.Cert = new(x509.Certificate)
	named.Cert.Subject.CommonName = "ca"
	for _, c := range []struct{ got, want string }{
		{anonymous.remedy(407), "set a username and password for the proxy"},
		{known.remedy(401), "check the username and password, and that the proxy accepts Basic authentication"},
		{known.remedy(403), "allow this host and port in the proxy (many allow only port 443)"},
		{known.remedy(502), "check that the peer is running, and that the proxy can resolve and reach it"},
		{known.remedy(501), "check that it is a forward proxy that supports CONNECT"},
		{known.remedy(404), "check that it is a forward proxy that supports CONNECT"},
		{remedy(syscall.ENFILE), ": the system has too many open files; raise sysctl fs.file-max"},
		{remedy(io.EOF), ""},
		{explained(unauthorized), "the peer's certificate is not authorized to sign other certificates"},
		{explained(named), `the peer's certificate is not authorized to sign other certificates (common name "ca")`},
		{explained(context.DeadlineExceeded), "the peer did not finish the TLS handshake in time"},
		{explained(os.ErrDeadlineExceeded), "the peer did not finish the TLS handshake in time"},
		{fmt.Sprint(stringers([]Place{{Scheme: "amqp", Address: "a:1"}})), "[amqp://a:1]"},
		{(&Dialer{Proxy: &HTTPProxy{Address: "proxy:1"}}).firstHop("peer:2"), "proxy:1"},
		{new(Dialer).firstHop("peer:2"), "peer:2"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
	for op, want := range map[string]bool{"read": true, "write": true, "remote error": false} {
		if got := interrupted(&net.OpError{Op: op, Err: errors.New("x")}); got != want {
			t.Errorf("a failure of %s: interrupted is %v", op, got)
		}
	}
}

func TestPortsInFailoverLists(t *testing.T) {
	for port, want := range map[string]bool{"65535": true, "0": false, "amqp-1": true, "am~p": false, "am:p": false, "am+p": false, "sixteen-letters-": false} {
		if got := fits(port); got != want {
			t.Errorf("%q: %v", port, got)
		}
	}
}

// endpoints is a connection of which only the addresses are used.
type endpoints struct {
	net.Conn
	remote net.Addr
}

func (endpoints) LocalAddr() net.Addr    { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9} }
func (e endpoints) RemoteAddr() net.Addr { return e.remote }

func TestConnectionsToOwnListeners(t *testing.T) {
	listeners := []net.Addr{new(net.UnixAddr), &net.TCPAddr{Port: 5672}}
	for remote, want := range map[net.Addr]bool{
		&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 5672}: true,
		&net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5672}: true,
		&net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5673}: false,
		&net.TCPAddr{IP: net.IPv4(192, 0, 2, 2), Port: 5672}: false,
		&net.UnixAddr{Name: "pipe"}:                          false,
	} {
		if got := endsAt(endpoints{remote: remote}, listeners); got != want {
			t.Errorf("%v: %v", remote, got)
		}
	}
}
