package scenarios

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"sluice/router/control/enroll"
)

// A site that has not yet heard of its revocation still relays, but the CA's answer exposes it.
func TestJoinRefusesARevokedRelay(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		token := m.invite("shop", enroll.Edge, "rome")
		m.ok(m.dir("paris").Revoke("rome"))
		m.says(m.join(token, false), `site "rome" no longer belongs to the mesh`)
		if m.dir("shop").Has(enroll.ConfigFile) {
			m.Error("a configuration that connects to the revoked site was written")
		}
	})
}

// The limit is for the search along connectors, which needs no memory of the request.
func TestOverlayIgnoresTheHopLimit(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		m.ok(err)
		csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: "shop"}}, key)
		m.ok(err)
		ask := func(site string, hops int) string {
			socket, err := m.Dial(m.Context(), "tcp", at(site).String())
			m.ok(err)
			c := tls.Client(socket, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"sluice-enroll/1"}})
			defer func() { _ = c.Close() }()
			request, err := json.Marshal(map[string]any{"csr": csr, "hops": hops})
			m.ok(err)
			_, err = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...))
			m.ok(err)
			_, err = io.CopyN(io.Discard, c, 4) // the length
			m.ok(err)
			var response struct{ Refusal string }
			m.ok(json.NewDecoder(c).Decode(&response))
			return response.Refusal
		}
		const unreachable = "CA cannot be reached"
		if direct, relayed := ask("paris", 0), ask("rome", 16); relayed != direct || strings.Contains(direct, unreachable) {
			m.Errorf("the 17th hop is answered with %q, and the CA says %q", relayed, direct)
		}
		m.stop("paris")
		m.says(ask("rome", 0), unreachable)
	})
}
