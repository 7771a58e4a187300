package router

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/amqp/transport"
)

// A redirector is a broker on loopback that accepts connections, or redirects them.
type redirector struct {
	port  int
	info  atomic.Pointer[[]byte] // of the redirect; nil to accept
	opens atomic.Int32

	hostname atomic.Value // of the last open
}

func newRedirector(t *testing.T, secure *tls.Config) *redirector {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	b := &redirector{port: l.Addr().(*net.TCPAddr).Port}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			if secure != nil {
				c = tls.Server(c, secure)
			}
			d := driver.New(c, nil, driver.Options{}, transport.Config{
				ContainerID: "broker", SASLServer: func() *sasl.Server { return sasl.NewServer(&sasl.Anonymous{}) },
			}, b)
			go func() { _ = d.Run() }()
		}
	}()
	return b
}

func (b *redirector) redirect(to *redirector, more ...string) {
	m := encoding.Map{{Key: amqp.Symbol("network-host"), Value: "127.0.0.1"}, {Key: amqp.Symbol("port"), Value: int32(to.port)}}
	for i := 0; i < len(more); i += 2 {
		m = append(m, encoding.MapEntry{Key: amqp.Symbol(more[i]), Value: more[i+1]})
	}
	info, _ := encoding.AppendAny(nil, m)
	b.info.Store(&info)
}

func (b *redirector) Opened(_ *transport.Conn, open *frames.Open) *amqp.Error {
	b.hostname.Store(open.Hostname)
	b.opens.Add(1)
	if info := b.info.Load(); info != nil {
		return &amqp.Error{Condition: amqp.CondConnectionRedirect, Info: *info}
	}
	return nil
}

func (*redirector) Authenticated(*transport.Conn, string, string) {}
func (*redirector) Attach(*transport.Endpoint, *frames.Attach)    {}
func (*redirector) Attached(transport.Link)                       {}
func (*redirector) Closed(*transport.Conn, *transport.CloseCause) {}

func TestConnectorRedirect(t *testing.T) {
	s := httptest.NewTLSServer(nil) // for its certificate, which names 127.0.0.1
	s.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	noError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600))
	secure := &tls.Config{Certificates: s.TLS.Certificates}
	const followTLS = "followRedirects: yes\nsslProfile: s"
	for _, c := range []struct {
		name, attributes string
		first, second    *tls.Config
		info             []string
		want             string // in the status; empty for a connection to the second broker
	}{
		{"not by default", "", nil, nil, nil, "followRedirects: yes"},
		{"TLS", followTLS, secure, secure, []string{"scheme", "amqps"}, ""},
		{"the new host is verified", followTLS, secure, secure, []string{"hostname", "other.invalid"}, "other.invalid"},
		{"no downgrade", followTLS, secure, nil, []string{"scheme", "amqp"}, "without TLS"},
		{"no silent downgrade", followTLS, secure, nil, nil, "failed"},
		{"loop", followTLS, secure, secure, nil, "more than 5 redirects"},
	} {
		t.Run(c.name, func(t *testing.T) {
			first, second := newRedirector(t, c.first), newRedirector(t, c.second)
			if first.redirect(second, c.info...); c.name == "loop" {
				first.redirect(first)
			}
			r := start(t, fmt.Sprintf("sslProfile {\nname: s\ncaCertFile: %s\n}\nconnector {\nhost: 127.0.0.1\nport: %d\nrole: route-container\n%s\n}\n", ca, first.port, c.attributes))
			want, opens := c.want, int32(0)
			if want == "" {
				want, opens = fmt.Sprint("Opened: dir=out host=127.0.0.1:", second.port), 1
			}
			for deadline := time.Now().Add(time.Minute); !strings.Contains(r.Connectors()[0].Message, want); time.Sleep(time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("the status is %q, want %q", r.Connectors()[0].Message, want)
				}
			}
			if got := second.opens.Load(); got != opens {
				t.Errorf("the second broker got %d opens, want %d", got, opens)
			}
		})
	}
}
