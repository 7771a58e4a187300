package enroll

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"sluice/router/control/files"
)

// The files of a client's Dir, besides CAFile and versionFile.
const (
	ClientCertFile = "client.pem" // written last
	ClientKeyFile  = "client.key"
	KeyStoreFile   = "keystore.p12"   // ClientKeyFile and ClientCertFile, for Java
	TrustStoreFile = "truststore.p12" // CAFile, for Java

	clientFile = "client.json"
)

const maxRenewalHosts = 8 // the number of client hosts that a client remembers

// clientState is the content of clientFile.
type clientState struct {
	versioned
	Via       Address   `json:"via"`
	Others    []Address `json:"others,omitempty"` // client hosts, for when Via is down or gone
	CRLNumber int64     `json:"crlNumber"`        // of the newest CRL seen, to detect replays
}

// A ClientStatus describes a client's directory after JoinClient or RenewClient.
type ClientStatus struct {
	Name    string
	Host    string // HOST:PORT of a listener for clients; empty if the mesh has none
	Expires time.Time
	// GoneHosts are the hosts that accepted clients at the previous renewal, and no longer do.
	GoneHosts []string
	// NewHosts are the hosts that accept clients, and were unknown before this renewal.
	NewHosts []string

	NewCertificate, NewCA bool
}

// JoinClient redeems a client's token. Like Join, it can be repeated after an interruption at any point.
func (d Dir) JoinClient(ctx context.Context, t Token, o JoinOptions) (s ClientStatus, err error) {
	unlock, err := d.claim()
	if err != nil {
		return s, err
	}
	defer unlock()
	if err := d.checkResumable(t); err != nil {
		return s, err
	}
	key, err := d.ensureKey(ClientKeyFile)
	if err != nil {
		return s, err
	}
	q := &request{}
	if q.CSR, err = newCSR(key, t.Name, Address{}); err != nil {
		return s, err
	}
	q.Proof, o.Via = proof(t.key(), q.CSR), cmp.Or(o.Via, t.Via)
	p, err := o.connect(ctx, t.verifyServer)
	if err != nil {
		return s, err
	}
	server := p.TLS.PeerCertificates[0]
	ca := p.TLS.PeerCertificates[1]
	m, err := roundTrip(ctx, p.Conn, q)
	if err != nil {
		return s, err
	}
	l, err := parseCRL(m.CRL, ca)
	if err != nil {
		return s, err
	}
	if l.revokes(server) {
		return s, fmt.Errorf("the site at %s no longer belongs to the mesh; use --via with the address of another site", o.Via)
	}
	if s, err = d.storeClient(t.Name, key, m.Certificate, l, o.Via); err == nil && !IsSite(server) && server.VerifyHostname(o.Via.Host) == nil {
		s.Host = o.Via.hostPort()
	}
	return s, err
}

// RenewClient gets a client's current certificate, which the CA renews when it is due, and the mesh's current CAs.
// Without o.Via, it tries the address that worked last, and then the client hosts of the sites.
func (d Dir) RenewClient(ctx context.Context, o JoinOptions) (s ClientStatus, err error) {
	if !d.Has(ClientCertFile) {
		if d.Has(CertFile) {
			return s, fmt.Errorf("%s is the directory of a site, whose router renews its certificates; run this command for a client", d)
		}
		return s, fmt.Errorf("%s has no %s; use --dir with the directory that \"sluice mesh join\" created for the client", d, ClientCertFile)
	}
	unlock, err := files.Lock(string(d))
	if err != nil {
		return s, err
	}
	defer unlock()
	d.removeTemporaries()
	r, err := d.loadRenewal()
	if err != nil {
		return s, err
	}
	addresses := []Address{o.Via}
	if o.Via.Host == "" {
		addresses = append([]Address{r.Via}, r.Others...)
	}
	var first error
	for _, o.Via = range addresses {
		der, l, err := r.request(ctx, o)
		if err == nil {
			s, err = d.storeClient(r.name, r.key, der, l, o.Via)
			s.GoneHosts, s.NewHosts = r.gone(l, o.Via), r.added(l)
			return s, err
		}
		if first == nil || (errors.Is(first, ErrConnect) && !errors.Is(err, ErrConnect)) { // a server's answer is more informative
			first = err
		}
	}
	return s, first
}

// A renewal holds the state that a client reads from its directory before it renews.
type renewal struct {
	clientState
	name string
	key  crypto.Signer
	ca   *x509.Certificate
}

// gone returns the hosts that the client has known, other than the one that has just answered, if no site has them now.
func (r renewal) gone(l *crl, answered Address) (hosts []string) {
	for _, at := range append([]Address{r.Via}, r.Others...) {
		has := func(s Site) bool {
			return s.State == joined && (s.Address == at || slices.Contains(l.granted(s.Name).ClientHosts, at.hostPort()))
		}
		if at != answered && at.Scheme == "" && !slices.ContainsFunc(l.sites, has) {
			hosts = append(hosts, at.hostPort())
		}
	}
	return hosts
}

// added returns the client hosts that the client has not known.
func (r renewal) added(l *crl) (hosts []string) {
	for _, at := range l.clientHosts() {
		if at != r.Via && !slices.Contains(r.Others, at) {
			hosts = append(hosts, at.hostPort())
		}
	}
	return hosts
}

func (d Dir) loadRenewal() (r renewal, err error) {
	if err := d.readJSON(clientFile, &r.clientState); err != nil {
		return r, err
	}
	if r.Via.Host == "" {
		return r, d.damaged(clientFile, errors.New("via is missing"))
	}
	cert, err := d.readCert(ClientCertFile)
	if err != nil {
		return r, err
	}
	r.name, _ = Identity(cert)
	if r.ca, err = d.readCert(CAFile); err != nil {
		return r, err
	}
	r.key, err = d.readKey(ClientKeyFile)
	return r, err
}

// request asks the server at o.Via for the client's certificate and the CRL. It does not verify the server, whose CA is
// unknown to a client that has missed a rotation. That is safe because the request holds no secret, and the response is
// signed.
func (r *renewal) request(ctx context.Context, o JoinOptions) (certificate []byte, l *crl, err error) {
	q := &request{WantCRL: true}
	if q.CSR, err = newCSR(r.key, r.name, Address{}); err != nil {
		return nil, nil, err
	}
	p, err := o.connect(ctx, func([]*x509.Certificate) error { return nil })
	if err != nil {
		return nil, nil, err
	}
	m, err := roundTrip(ctx, p.Conn, q)
	switch {
	case errors.Is(err, errRevoked):
		return nil, nil, errors.New("the client has been revoked; ask for a new token, and join in an empty directory")
	case errors.Is(err, errUnknownSite):
		return nil, nil, fmt.Errorf("the mesh at %s does not know this client's key; ask for a new token, and join in an empty directory", o.Via)
	case err != nil:
		return nil, nil, err
	case m.CRL == nil:
		return nil, nil, fmt.Errorf("a router between %s and the CA is too old to renew clients; upgrade it, or use --via with another site", o.Via)
	}
	if l, err = parseCRL(m.CRL, r.ca); err == nil && l.Number.Int64() < r.CRLNumber {
		err = errors.New("it is older than the last one")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the answer from %s cannot be trusted: %w", o.Via, err)
	}
	return m.Certificate, l, nil
}

// storeClient writes the client's files that have changed. Each PKCS #12 file is written before its PEM file, because a
// repeated command uses the PEM file to detect what is still missing.
func (d Dir) storeClient(name string, key crypto.Signer, der []byte, l *crl, via Address) (s ClientStatus, err error) {
	cert, err := parseIssued(der, l.issuer(der), key, name, Client)
	if err != nil {
		return s, err
	}
	state := clientState{versioned: versioned{formatVersion}, Via: via, CRLNumber: l.Number.Int64()}
	s = ClientStatus{Name: name, Expires: cert.NotAfter}
	for _, at := range l.clientHosts() {
		s.Host = cmp.Or(s.Host, at.hostPort())
		if at != via {
			state.Others = append(state.Others, at)
		}
	}
	if text := encodeJSON(state); !d.holds(clientFile, text) {
		if err := d.replace(clientFile, text); err != nil {
			return s, err
		}
	}
	if s.NewCA, err = d.storePair(CAFile, l.bundle(), TrustStoreFile, l.trustStore); err != nil {
		return s, err
	}
	s.NewCertificate, err = d.storePair(ClientCertFile, encodePEM(pemCert, der), KeyStoreFile, func() ([]byte, error) { return keyStore(key, cert) })
	return s, err
}

// storePair writes a PEM file and its PKCS #12 counterpart (twin), and reports whether the PEM file has changed.
func (d Dir) storePair(name string, text []byte, twin string, encode func() ([]byte, error)) (changed bool, err error) {
	if changed = !d.holds(name, text); !changed && d.Has(twin) {
		return false, nil
	}
	store, err := encode()
	if err == nil {
		err = d.replace(twin, store)
	}
	if err == nil && changed {
		err = d.replace(name, text)
	}
	return changed, err
}

func (d Dir) holds(name string, data []byte) bool {
	info, err := os.Stat(d.Path(name))
	if err != nil || info.Size() != int64(len(data)) {
		return false
	}
	stored, err := files.Read(d.Path(name), files.MaxPEM)
	return err == nil && bytes.Equal(stored, data)
}

// clientHosts returns the first client host of each site, oldest first.
func (l *crl) clientHosts() (hosts []Address) {
	for _, s := range l.sites {
		approved := l.granted(s.Name).ClientHosts
		if s.State != joined || len(approved) == 0 || len(hosts) == maxRenewalHosts {
			continue
		}
		if at, err := ParseAddress(approved[0]); err == nil && !slices.Contains(hosts, at) {
			hosts = append(hosts, at)
		}
	}
	return hosts
}
