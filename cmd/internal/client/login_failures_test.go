package client

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/cmd/internal/platform"
)

// A playbackConn returns fixed bytes, and discards all that is written to it.
type playbackConn struct {
	net.Conn
	data io.Reader
}

func (c playbackConn) Read(b []byte) (int, error)  { return c.data.Read(b) }
func (c playbackConn) Write(b []byte) (int, error) { return len(b), nil }

func TestLoginAtAServerThatBreaksTheProtocol(t *testing.T) {
	const header = "AMQP\x03\x01\x00\x00"
	frame := func(body string) string {
		return header + string([]byte{0, 0, 0, byte(8 + len(body)), 2, 1, 0, 0}) + body
	}
	to := &target{url: &url.URL{Scheme: "amqp", Host: "router"}, sasl: "anonymous"}
	for sent, want := range map[string]string{
		"AMQP":                 "unexpected EOF",
		"AMQP\x00\x01\x00\x00": "does not speak SASL",
		header + "\x00\x00\x00\x08\x02\x00\x00\x00": "a frame that is not for SASL",
		header + "\x00\x01\x00\x01\x02\x01\x00\x00": "a SASL frame of 65537 bytes",
		header + "\x00\x01\x00\x00\x02\x01\x00\x00": "EOF",
		header + "\x00\x00\x00\x01\x02\x01\x00\x00": "broke the AMQP protocol",
		frame("\x00\x53\x18\x45"):                   "before the login was complete",
		frame("\x00\x53\x40\x41"):                   "broke the AMQP protocol",
		frame("\x00\x53\x42\x41"):                   "broke the AMQP protocol",
		frame("\x00\x53\x44\x41"):                   "broke the AMQP protocol",
	} {
		if err := to.exchange(playbackConn{data: strings.NewReader(sent)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", sent, err, want)
		}
	}
}

func TestLoginWithAMissingTokenFile(t *testing.T) {
	to := &target{url: &url.URL{Scheme: "amqp", Host: "router"}, token: filepath.Join(t.TempDir(), "token")}
	if err := to.explain(to.exchange(nil)); !strings.HasPrefix(err.Error(), "--token-file: ") {
		t.Errorf("got %v", err)
	}
}

func TestAdviceForRareFailuresToConnect(t *testing.T) {
	to := &target{url: &url.URL{Scheme: "amqp", Host: "router"}}
	for _, c := range []struct {
		err  error
		want string
	}{
		{os.ErrDeadlineExceeded, "--connect-timeout"},
		{platform.ErrBrokenPipe, "closed the connection at once"},
		{x509.CertificateInvalidError{Cert: new(x509.Certificate), Reason: x509.Expired}, "the server's certificate"},
		{&sasl.OutcomeError{Code: frames.SASLCodeAuth}, "check the user and the password"},
	} {
		if got := to.explain(fmt.Errorf("wrapped: %w", c.err)); !strings.Contains(got.Error(), c.want) {
			t.Errorf("got %v, want %s", got, c.want)
		}
	}
}

func TestScramStandsForAllItsMechanisms(t *testing.T) {
	if got := mechanisms("scram"); !slices.Equal(got, sasl.ScramMechanisms) {
		t.Errorf("got %q", got)
	}
}

func TestUndecodableExcerptBecomesTheBody(t *testing.T) {
	for sent, want := range map[string]string{"\x00\x53\x75\xa0\x01a": "a", "junk": "junk"} {
		if got := DecodeExcerpt([]byte(sent)).GetData(); !bytes.Equal(got, []byte(want)) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
