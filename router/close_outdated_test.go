package router

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"
)

// renewCertificate writes a new self-signed certificate and its key.
func (s *scene) renewCertificate() {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	noError(s.t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), DNSNames: []string{"r"}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	noError(s.t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	noError(s.t, err)
	s.writeFile("cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
	s.writeFile("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
}

func TestTranscriptCloseOutdated(t *testing.T) {
	const text = `
sslProfile:
  - {name: strict, certFile: DIR/cert.pem, privateKeyFile: DIR/key.pem, closeOutdated: true}
  - {name: lenient, certFile: DIR/cert.pem, privateKeyFile: DIR/key.pem, closeOutdated: %v}
listener:
  - {name: strict, host: 127.0.0.1, port: 5671, sslProfile: strict}
  - {name: lenient, host: 127.0.0.1, port: 5673, sslProfile: lenient}`
	playScene(t, func(s *scene) {
		s.renewCertificate()
		s.run(fmt.Sprintf(text, false))
		for id, port := range map[string]int{"strict": 5671, "lenient": 5673} {
			peer := s.run(fmt.Sprintf(`
router: {id: %s}
sslProfile: [{name: p, caCertFile: DIR/cert.pem}]
connector: [{host: 127.0.0.1, port: %d, sslProfile: p, verifyHostname: false}]`, id, port))
			s.note("connected: %s", peer.Connectors()[0].Status)
		}
		s.client("plain", "5671")
		connected := func() {
			s.skip()
			var names []string
			for _, l := range s.server.Logins() {
				names = append(names, fmt.Sprint("at ", l.Listener, " plain=", l.Container == "plain"))
			}
			slices.Sort(names)
			s.note("%q", names)
		}
		time.Sleep(time.Millisecond)
		s.reload(fmt.Sprintf(text, false))
		connected()
		s.renewCertificate()
		s.reload(fmt.Sprintf(text, false))
		connected()
		s.reload(fmt.Sprintf(text, true))
		connected()
		s.writeFile("cert.pem", "")
		applied, failed := s.server.RereadFiles()
		s.note("an empty file: applied %q, failed %q", applied, failed)
	})
}
