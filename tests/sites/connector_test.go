package sites

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

// lateResets are sockets on which, as with TCP, a write succeeds although the peer has just closed its end.
type lateResets struct{ *mesh }

func (s lateResets) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := s.mesh.Dial(ctx, network, address)
	return lateReset{c}, err
}

type lateReset struct{ net.Conn }

func (c lateReset) Write(b []byte) (int, error) {
	_, _ = c.Conn.Write(b)
	return len(b), nil
}

func TestConnectorWithoutAcceptedCertificateGetsRemedy(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.init("other")
		foreign := fmt.Sprintf("certFile: %q, privateKeyFile: %q", m.dir("other").Path(enroll.CertFile), m.dir("other").Path(enroll.KeyFile))
		for own, want := range map[string]string{
			"":      "(certificate required); set certFile and privateKeyFile in the connector's sslProfile",
			foreign: "(certificate required); the certFile of the connector's sslProfile must come from a CA that the peer trusts",
		} {
			c, problems := config.LoadText("edge.yaml", fmt.Sprintf(`router: {id: E, mode: edge}
sslProfile: {name: p, caCertFile: %q, %s}
connector: {host: paris, port: 1, role: edge, sslProfile: p, verifyHostname: false}`, m.dir("paris").Path(enroll.CAFile), own), config.Options{})
			if c == nil {
				m.Fatal(problems)
			}
			r, err := router.Start(router.Options{Config: c, Sockets: lateResets{m}})
			m.ok(err)
			time.Sleep(time.Second)
			if got := r.Connectors()[0].Failure; !strings.Contains(got, want) {
				m.Errorf("got %q, want %q", got, want)
			}
			m.ok(r.Close())
		}
	})
}
