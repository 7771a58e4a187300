package router

import (
	"crypto/tls"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/logging"
	"sluice/router/listen"
)

func TestConnectorUsesExternalOnlyWithCertificate(t *testing.T) {
	for certificates, want := range []string{"ANONYMOUS", "EXTERNAL"} {
		cfg := load(t, "connector {\nhost: 127.0.0.1\nport: 1\n}\n")
		synctest.Test(t, func(t *testing.T) {
			r, err := New(Options{Config: cfg, Logs: logging.Discard()})
			if err != nil {
				t.Fatal(err)
			}
			c := r.connectors[0]
			c.cfg.SSLProfile = "tls"
			c.TLS = func(listen.Place) *tls.Config {
				return &tls.Config{Certificates: make([]tls.Certificate, certificates)}
			}
			here, there := amqptest.NewPipe(0)
			go func() { _, _ = c.Serve(t.Context(), c.Place, listen.Peer{Conn: there, TLS: new(tls.ConnectionState)}) }()
			p := amqptest.NewPeer(t, here)
			defer p.Drop()
			p.WantHeader("the connector logs in", frames.ProtoSASL)
			p.Write(amqptest.Header(frames.ProtoSASL), amqptest.SASL(&frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"EXTERNAL", "ANONYMOUS"}}))
			var got frames.SASLInit
			if p.Want("its choice", "sasl-init").Decode(&got); string(got.Mechanism) != want {
				t.Errorf("with %d certificates: got %s, want %s", certificates, got.Mechanism, want)
			}
		})
	}
}
