package enroll

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"time"

	"sluice/router/control/internal/meshdir"
)

// A site's listener for clients has a certificate of its own, with the approved host names. It certifies the site's key, but
// under a name and a role that no site can have, and only for servers. The CA does not record it: the site's record says
// what it may contain, and its serial number begins like the site's, so revoking the site covers it.

// ListenerFile holds the certificate of the site's listener for clients.
const ListenerFile = "listener.pem"

const listenerRole = meshdir.ListenerRole

func listenerName(site string) string { return site + " " + listenerRole }

// forListener reports whether a request is for a listener's certificate. The marker is in the CSR, because older relays pass
// that on unchanged.
func (q *request) forListener() bool {
	return q.Proof == nil && slices.Contains(q.csr.Subject.OrganizationalUnit, listenerRole)
}

func newListenerRequest(key crypto.Signer, site string) (q *request, err error) {
	q = new(request)
	q.CSR, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: site, OrganizationalUnit: []string{listenerRole}},
	}, key)
	return q, err
}

// subjectAltNames adds hosts to c as subject alternative names, and returns c. IPv4 addresses are also listed as DNS names,
// where Proton looks for them.
func subjectAltNames(c *x509.Certificate, hosts []string) *x509.Certificate {
	for _, name := range hostNames(hosts) {
		ip, err := netip.ParseAddr(name)
		if err == nil {
			c.IPAddresses = append(c.IPAddresses, ip.AsSlice())
		}
		if !ip.Is6() {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	return c
}

// issueListener signs a certificate for the listener of a site that has joined.
func (a *authority) issueListener(r *record, key crypto.PublicKey) ([]byte, error) {
	if len(r.ClientHosts) == 0 {
		return nil, refusal(fmt.Sprintf("site %q has no client hosts; run \"sluice mesh update %[1]s --client-hosts HOST\" at the CA's site", r.Name))
	}
	site, _ := new(big.Int).SetString(r.Serials[0], 16) // checked by validate
	serial, err := rand.Int(rand.Reader, big.NewInt(1<<(renewalBits-1)))
	if err != nil {
		return nil, err
	}
	serial.SetBit(serial, renewalBits-1, 1) // above any time of renewal
	now := time.Now()
	return x509.CreateCertificate(rand.Reader, subjectAltNames(&x509.Certificate{
		SerialNumber: serial.Add(serial, firstSerial(site)),
		Subject:      pkix.Name{CommonName: listenerName(r.Name), OrganizationalUnit: []string{listenerRole}},
		NotBefore:    now.Add(-clockSkew), NotAfter: now.Add(time.Duration(a.LifetimeSeconds) * time.Second),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}, r.ClientHosts), a.ca, key, a.key)
}

// signListener answers a request for a listener's certificate at the CA.
func (m *Member) signListener(q *request) (response message, err error) {
	err = m.dir.withAuthority(func(a *authority) error {
		if _, err := a.dir.review(a.index(), q); err != nil {
			return err
		}
		response.Certificate, err = a.issueListener(a.find(q.csr.Subject.CommonName), q.csr.PublicKey)
		return err
	})
	return response, err
}

// initListener gives the first site its listener's certificate.
func (a *authority) initListener(r *record, key crypto.Signer) error {
	if len(r.ClientHosts) == 0 {
		return nil
	}
	der, err := a.issueListener(r, key.Public())
	if err != nil {
		return err
	}
	return a.dir.create(ListenerFile, encodePEM(pemCert, der))
}

// storeListener checks that a certificate is the one that was requested, and writes it.
func (d Dir) storeListener(der []byte, ca *x509.Certificate, key crypto.Signer, site string) (*x509.Certificate, error) {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	if name, role := Identity(c); name != listenerName(site) || role != listenerRole || !certifies(c, key.Public()) {
		return nil, errors.New("the CA sent another certificate than that of the listener; upgrade the router at the CA's site")
	}
	if err := verify(c, ca, x509.ExtKeyUsageServerAuth); err != nil {
		return nil, err
	}
	return c, d.replace(ListenerFile, encodePEM(pemCert, der))
}

// listenerIsCurrent reports whether c, which may be nil, needs no replacement yet.
func listenerIsCurrent(c *tls.Certificate, ca *x509.Certificate, hosts []string) bool {
	if c == nil || premature(c.Leaf) || !time.Now().Before(meshdir.RenewalTime(c.Leaf)) || c.Leaf.CheckSignatureFrom(ca) != nil {
		return false
	}
	want := subjectAltNames(new(x509.Certificate), hosts)
	return fmt.Sprint(want.DNSNames, want.IPAddresses) == fmt.Sprint(c.Leaf.DNSNames, c.Leaf.IPAddresses)
}

// loadListener reads the listener's certificate. If that is missing or unusable, keepListenerRenewed requests a new one.
func (m *Member) loadListener() {
	if c, err := tls.LoadX509KeyPair(m.dir.Path(ListenerFile), m.dir.Path(KeyFile)); err == nil {
		m.listener.Store(&c)
	}
}

// keepListenerRenewed keeps the listener's certificate in line with the approved hosts, the CA and the time.
func (m *Member) keepListenerRenewed(ctx context.Context) {
	site, _ := Identity(m.cert.Load())
	for failures := 0; ctx.Err() == nil; {
		l, changed := m.current()
		pause := clockCheck
		switch hosts, c := l.granted(site).ClientHosts, m.listener.Load(); {
		case len(hosts) == 0:
			m.listener.Store(nil)
			m.listenerFailure.Store(nil)
		case listenerIsCurrent(c, l.ca, hosts):
			m.listenerFailure.Store(nil)
			pause = min(pause, time.Until(meshdir.RenewalTime(c.Leaf)))
		default:
			if err := m.renewListener(ctx, site); err == nil {
				failures = 0
				m.listenerFailure.Store(nil)
			} else {
				failures++
				if failures >= 4 && failures&(failures-1) == 0 && ctx.Err() == nil { // the first attempts may precede the connectors
					m.opts.Log.Warn().Err(err).Msg("cannot get the certificate of the listener for clients; retrying")
					m.listenerFailure.Store(new(err.Error()))
				}
			}
			pause = min(minPause<<min(failures, 16), clockCheck)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(pause):
		}
	}
}

// ListenerFailure describes a problem with the certificate for listeners with meshClients, and gives advice. The text is
// empty if there is no problem. The result unusable means that no client can connect.
func (m *Member) ListenerFailure() (text, advice string, unusable bool) {
	const failing = "Renewal is failing. Start the router that holds the mesh's CA"
	site, _ := Identity(m.cert.Load())
	l, _ := m.current()
	switch c, why := m.listener.Load(), m.listenerFailure.Load(); {
	case len(l.granted(site).ClientHosts) == 0:
		return "is missing, because the site has no client hosts", fmt.Sprintf("Run \"sluice mesh update %s --client-hosts HOST\" at the CA's site, or remove the listener", site), true
	case why == nil:
		return "", "", false
	case c == nil:
		return "is missing: " + *why, failing, true
	case time.Now().After(c.Leaf.NotAfter):
		return "has expired: " + *why, failing, true
	default:
		return "is due for renewal: " + *why, failing, false
	}
}

func (m *Member) renewListener(ctx context.Context, site string) error {
	key, err := m.dir.readKey(KeyFile)
	if err != nil {
		return err
	}
	q, err := newListenerRequest(key, site)
	if err != nil {
		return err
	}
	return m.obtain(ctx, q, func(response message, err error) error {
		if err != nil {
			return err
		}
		l, _ := m.current()
		c, err := m.dir.storeListener(response.Certificate, l.ca, key, site)
		if c == nil {
			return err
		}
		m.listener.Store(&tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: key, Leaf: c})
		if err != nil {
			m.opts.Log.Error().Err(err).Msg("the new certificate of the listener for clients is in use, but cannot be stored; meshDir must be writable")
		}
		if !listenerIsCurrent(m.listener.Load(), l.ca, l.granted(site).ClientHosts) { // so that the caller backs off
			return errors.New("the new certificate is due already, or has other hosts than this site's list; check the clocks")
		}
		m.opts.Log.Info().Strs("hosts", hostNames(l.granted(site).ClientHosts)).Time("notAfter", c.NotAfter).Msg("client listener certificate renewed")
		return nil
	})
}

// ClientListenerTLS is the profile's configuration for a listener with meshClients. It also serves enrollment, for clients
// that reach nothing else. Every connection that it accepts must be offered to Serve.
func (m *Member) ClientListenerTLS(auth tls.ClientAuthType) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		own := m.listener.Load()
		if own == nil {
			site, _ := Identity(m.cert.Load())
			return nil, fmt.Errorf("the site has no certificate for clients; run \"sluice mesh update %s --client-hosts HOST\" at the CA's site, whose router must run", site)
		}
		c, err := m.opts.Profile.Server(tls.NoClientCert).GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		c = c.Clone()
		c.Certificates = []tls.Certificate{*own}
		c.SessionTicketsDisabled = true
		if slices.Contains(hello.SupportedProtos, protoEnroll) {
			l, _ := m.current()
			c.Certificates[0].Certificate = [][]byte{own.Leaf.Raw, l.ca.Raw}
			c.NextProtos = []string{protoEnroll}
		} else {
			acceptClients(c, auth)
		}
		return c, nil
	}}
}

// acceptClients leaves verification to the profile's VerifyConnection alone, since crypto/tls would refuse a client's certificate.
func acceptClients(c *tls.Config, auth tls.ClientAuthType) {
	switch auth {
	case tls.NoClientCert:
	case tls.VerifyClientCertIfGiven:
		c.ClientAuth = tls.RequestClientCert
	default:
		c.ClientAuth = tls.RequireAnyClientCert
	}
	verify := c.VerifyConnection
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) > 0 {
			state.PeerCertificates = []*x509.Certificate{asClient(state.PeerCertificates[0])}
		}
		return verify(state)
	}
}
