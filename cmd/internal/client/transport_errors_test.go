package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"

	"sluice/cmd/internal/platform"
)

func TestAdviceForTransportAndMechanism(t *testing.T) {
	const closed = "the server closed the connection at once; it may require a login (--user)"
	secure := &tls.Config{}
	for _, c := range []struct {
		scheme string
		target target
		err    error
		want   string
	}{
		{"ws", target{}, &noWebSocket{"400 Bad Request", true}, "the server refuses the request (400 Bad Request), probably because it requires TLS; use wss://"},
		{"ws", target{}, &noWebSocket{"404 Not Found", false},
			"the server does not accept AMQP over WebSocket (404 Not Found); check the path of the URL, and set websockets: yes in the listener"},
		{"wss", target{}, errors.New("malformed HTTP response"), "the port does not speak HTTP; use amqps://"},
		{"amqps", target{}, errHTTP, "the port speaks HTTP, not AMQP; use wss://, or another port"},
		{"amqp", target{}, platform.ErrConnRefused, `connection refused; no program listens on this port. "sluice run" starts a router`},
		{"amqp", target{}, errors.New("unexpected protocol version 0.9.1"), "the server speaks AMQP 0.9.1, like RabbitMQ, and not AMQP 1.0; check the host and the port"},
		{"amqp", target{}, &net.DNSError{Name: "h"}, "the host name h has no IP address; check the spelling"},
		{"amqps", target{}, x509.UnknownAuthorityError{},
			"the server's certificate is signed by an unknown authority; to trust that authority, use --cacert FILE with its certificate"},
		{"amqps", target{}, tls.RecordHeaderError{}, "the port does not speak TLS; use amqp://"},
		{"amqps", target{}, errors.New("remote error: tls: certificate required"), "the server requires a client certificate; use --cert FILE --key FILE"},
		{"amqp", target{}, context.DeadlineExceeded, "the server did not answer in time; use --connect-timeout to wait longer"},
		{"amqp", target{}, errNoSASL, "the server does not speak SASL; use --sasl none"},
		{"amqp", target{}, io.EOF, closed + " or TLS (amqps://)"},
		{"amqps", target{}, platform.ErrConnReset, closed + " or a certificate (--cert FILE --key FILE)"},
		{"amqps", target{certificate: true}, io.EOF, closed},
		{"amqp", target{sasl: "plain"}, errNotOffered, "the server does not offer SASL PLAIN; it may do so over TLS: use amqps://"},
		{"amqps", target{sasl: "external", tls: secure}, errNotOffered, "the server does not offer SASL EXTERNAL; use --user NAME --password env:VARIABLE"},
		{"amqps", target{sasl: "scram-sha-1", tls: secure, certificate: true}, errNotOffered,
			"the server does not offer SASL SCRAM-SHA-1; use --sasl external to log in with the certificate"},
		{"amqps", target{sasl: token, tls: secure}, errNotOffered,
			"the server does not offer SASL OAUTHBEARER or XOAUTH2 or PLAIN; use --cert FILE --key FILE, or --sasl anonymous to log in without a user"},
	} {
		c.target.url = &url.URL{Scheme: c.scheme, Host: "h"}
		if got, want := c.target.explain(c.err).Error(), "cannot connect to "+c.scheme+"://h: "+c.want; got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}

func TestErrorIsOneLine(t *testing.T) {
	if got := (&Error{Err: errors.New("a\r\nb\nc")}).Error(); got != "a; b; c" {
		t.Errorf("got %q", got)
	}
}

// A cannedConn reads from a text, and discards what is written.
type cannedConn struct {
	net.Conn
	text *strings.Reader
}

func (c cannedConn) Read(p []byte) (int, error)  { return c.text.Read(p) }
func (c cannedConn) Write(p []byte) (int, error) { return len(p), nil }

func TestMeterCountsAndNoticesHTTPAtTheStart(t *testing.T) {
	for text, isHTTP := range map[string]bool{"HTTP/1.1 4": true, "AMQP.HTTP/": false} {
		m := &metered{Conn: cannedConn{text: strings.NewReader(text)}, meter: new(Meter)}
		_, err1 := m.Read(make([]byte, 5))
		_, err2 := m.Read(make([]byte, 20))
		n, err3 := m.Write([]byte("abc"))
		if err := errors.Join(err1, err2, err3); err != nil || n != 3 || m.meter.In.Load() != 10 || m.meter.Out.Load() != 3 || m.http.Load() != isHTTP {
			t.Errorf("%q: %v, wrote %d, counted %d in and %d out, HTTP %v", text, err, n, m.meter.In.Load(), m.meter.Out.Load(), m.http.Load())
		}
	}
}
