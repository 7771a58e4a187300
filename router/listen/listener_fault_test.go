package listen

import (
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/transport"
)

func TestPanicInAHandshakeCostsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Listener{Handshake: time.Second, Faults: &transport.FaultRecorder{Log: func(string, []byte) {}}, TLS: func() *tls.Config {
			return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { panic("boom") }}
		}}
		here, there := net.Pipe()
		go l.serve(t.Context(), there)
		if err := tls.Client(here, &tls.Config{ServerName: "a"}).Handshake(); err == nil || l.Faults.Count() != 1 {
			t.Errorf("%v, %d errors", err, l.Faults.Count())
		}
	})
}
