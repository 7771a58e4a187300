package listen

import (
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A failed TLS handshake is a refusal, unless the peer has only left or stalled.
func TestTLSRefusals(t *testing.T) {
	write := func(text string) func(net.Conn) {
		return func(c net.Conn) { _, _ = c.Write([]byte(text)) }
	}
	for name, c := range map[string]struct {
		client func(net.Conn)
		want   string
	}{
		"clear text": {write("AMQP"), "TLS"},
		"alert":      {func(c net.Conn) { _ = tls.Client(c, &tls.Config{ServerName: "other"}).Handshake() }, "TLS"},
		"probe":      {func(c net.Conn) { _ = c.Close() }, ""},
		"stall":      {write("\x16"), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			got := ""
			l := &Listener{
				TLS: func() *tls.Config { return new(tls.Config) }, RequireTLS: true, Handshake: time.Second,
				OnRefusal: func(_, rule, _ string) { got += rule },
			}
			here, there := net.Pipe()
			go c.client(there)
			l.serve(t.Context(), here)
			if got != c.want {
				t.Errorf("%s: refused by %q, want %q", name, got, c.want)
			}
		})
	}
}
