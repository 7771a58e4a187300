package enroll

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"sluice/router/listen"
)

// JoinOptions say how a new site reaches the mesh, and how it is reached.
type JoinOptions struct {
	Via        Address // overrides the token's
	Sockets    listen.Sockets
	Proxy      *listen.HTTPProxy
	HTTPSRoots *x509.CertPool // for wss; nil for the system's

	// Address is announced to the other sites. With only a port, the host is the local end of the
	// connection to the mesh, unless that passes NAT or a proxy.
	Address Address
	// ClientHosts must all have been approved by the CA, or the join fails and the token stays unspent. Approved, if not
	// nil, is called with the approved hosts before Config is called.
	ClientHosts []string
	Approved    func(clientHosts []string)
	// Config returns the configuration for a site that connects to the site named peer.
	Config func(self Site, peer string) []byte
}

// ErrConnect marks a failure to reach the mesh.
var ErrConnect = errors.New("cannot connect")

var errOtherCA = errors.New("the server's certificate is not from the CA that the token pins, so nothing was sent; " +
	"check the address, and that no proxy terminates TLS. If the CA has been rotated, ask for a new token")

// Join redeems a token. The key is stored first, and the CA answers the same key again, so Join can be repeated
// after an interruption at any point. Once it has succeeded, repeating it needs no connection, so it can precede every start.
func (d Dir) Join(ctx context.Context, t Token, o JoinOptions) (Site, error) {
	if t.Role == Client {
		return Site{}, errors.New("the token is for a client, not a site")
	}
	unlock, err := d.claim()
	if err != nil {
		return Site{}, err
	}
	defer unlock()
	if err := d.checkResumable(t); err != nil {
		return Site{}, err
	}
	if self, ok := d.joinedAs(t.Name); ok {
		return self, nil
	}
	key, err := d.ensureKey(KeyFile)
	if err != nil {
		return Site{}, err
	}
	o.Via = cmp.Or(o.Via, t.Via)
	p, err := o.connect(ctx, t.verifyServer)
	if err != nil {
		return Site{}, err
	}
	defer closeWith(ctx, p.Conn)()
	server := p.TLS.PeerCertificates[0]
	ca := p.TLS.PeerCertificates[1]
	q := &request{Guessed: o.Address.Host == "" && o.Address.Port != "" && o.Proxy == nil && o.Via.Scheme == ""}
	if q.Guessed {
		o.Address = guessAddress(p.Conn, o.Address.Port)
	}
	if q.CSR, err = newCSR(key, t.Name, o.Address, o.ClientHosts...); err != nil {
		return Site{}, err
	}
	q.Proof = proof(t.key(), q.CSR)
	m, err := roundTrip(ctx, p.Conn, q)
	if err != nil {
		return Site{}, err
	}
	if _, err := parseIssued(m.Certificate, ca, key, t.Name, t.Role); err != nil {
		return Site{}, err
	}
	l, err := parseCRL(m.CRL, ca)
	if err != nil {
		return Site{}, err
	}
	peer, _ := Identity(server)
	if l.revokes(server) || l.index(peer) < 0 || l.index(t.Name) < 0 {
		return Site{}, fmt.Errorf("site %q no longer belongs to the mesh; use --via with the address of another site", peer)
	}
	self := l.sites[l.index(t.Name)]
	hosts := l.granted(t.Name).ClientHosts
	if o.Approved != nil {
		o.Approved(hosts)
	}
	if len(hosts) > 0 && !d.Has(ListenerFile) {
		if err := d.joinListener(ctx, t, o, key, l.ca); err != nil {
			return Site{}, fmt.Errorf("cannot get the certificate of the listener for clients: %w; repeat the command", err)
		}
	}
	documents, err := firstDocuments(m.Document, l)
	if err != nil {
		return Site{}, err
	}
	var required, password []byte
	if documents != nil {
		required = []byte(requiredText)
	}
	if o.Proxy != nil && o.Proxy.Password != "" {
		password = []byte(o.Proxy.Password + "\n")
	}
	for _, f := range []struct {
		name string
		data []byte
	}{
		{CAFile, encodePEM(pemCert, ca.Raw)}, {CRLFile, encodePEM(pemCRL, m.CRL)}, {CertFile, encodePEM(pemCert, m.Certificate)},
		{documentFile, documents}, {requiredFile, required}, {PasswordFile, password}, {ConfigFile, o.Config(self, peer)},
	} {
		if f.data != nil && err == nil {
			err = d.create(f.name, f.data)
		}
	}
	return self, err
}

// joinedAs returns the site if d has the files that a router needs to start, and knows of no revocation.
func (d Dir) joinedAs(name string) (Site, bool) {
	if !d.Has(ConfigFile) || !d.Has(CertFile) || !d.Has(KeyFile) {
		return Site{}, false
	}
	if _, err := d.Documents(); err != nil {
		return Site{}, false
	}
	_, l, err := d.readTrust()
	if err != nil || l.index(name) < 0 {
		return Site{}, false
	}
	self := l.sites[l.index(name)]
	return self, self.State == joined
}

func (d Dir) joinListener(ctx context.Context, t Token, o JoinOptions, key crypto.Signer, ca *x509.Certificate) error {
	q, err := newListenerRequest(key, t.Name)
	if err != nil {
		return err
	}
	p, err := o.connect(ctx, t.verifyServer)
	if err != nil {
		return err
	}
	m, err := roundTrip(ctx, p.Conn, q)
	if err == nil {
		_, err = d.storeListener(m.Certificate, ca, key, t.Name)
	}
	return err
}

// checkResumable ties d to one token before the token is spent. Another token may take over only while no certificate has
// arrived.
func (d Dir) checkResumable(t Token) error {
	var m marker
	if err := d.readJSON(versionFile, &m); err != nil {
		return err
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(t.key()))
	if m.TokenDigest == digest {
		return nil
	}
	for _, name := range []string{ConfigFile, CertFile, CAFile, CRLFile, caKeyFile, ListenerFile, clientFile} {
		if d.Has(name) {
			return d.occupied(name)
		}
	}
	m.TokenDigest = digest
	return d.replace(versionFile, encodeJSON(m))
}

// verifyServer accepts a chain of a server's certificate and the pinned CA. Only a client may join at a listener for clients.
func (t Token) verifyServer(chain []*x509.Certificate) error {
	switch {
	case len(chain) != 2 || sha256.Sum256(chain[1].Raw) != t.pin || chain[0].CheckSignatureFrom(chain[1]) != nil:
		return errOtherCA
	case t.Role != Client && !IsSite(chain[0]):
		return errors.New("this is a listener for clients, so nothing was sent; use --via with the mesh port of an interior site")
	}
	return verify(chain[0], chain[1], x509.ExtKeyUsageServerAuth)
}

// connect returns a connection for a certificate request. The function trust verifies the server's certificate chain.
func (o *JoinOptions) connect(ctx context.Context, trust func([]*x509.Certificate) error) (listen.Peer, error) {
	var untrusted error
	pinned := &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: o.Via.Host,
		InsecureSkipVerify: true, // the CA is known only by its hash
		VerifyConnection: func(s tls.ConnectionState) error {
			untrusted = trust(s.PeerCertificates)
			return untrusted
		},
	}
	d := listen.Dialer{Sockets: o.Sockets, Proxy: o.Proxy, WebSocket: o.Via.Path}
	switch o.Via.Scheme {
	case "":
		d.TLS = pinned
	case "ws":
		d.TunnelTLS = pinned
	case "wss":
		d.TLS = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: o.Via.Host, RootCAs: o.HTTPSRoots}
		d.TunnelTLS = pinned
	}
	p, err := dial(ctx, d, o.Via.hostPort(), protoEnroll)
	switch {
	case untrusted != nil:
		return p, fmt.Errorf("%s: %w", o.Via, untrusted)
	case err != nil:
		return p, fmt.Errorf("%w to %s: %w", ErrConnect, o.Via, err)
	}
	return p, nil
}

// guessAddress returns the local end of c with another port. It returns zero if the peer is on this machine and has that port.
func guessAddress(c net.Conn, port string) Address {
	local := hostOf(c.LocalAddr())
	peer, peerPort, _ := net.SplitHostPort(c.RemoteAddr().String())
	if port == peerPort && (local == peer || net.ParseIP(peer).IsLoopback()) {
		return Address{}
	}
	a, _ := ParseAddress(net.JoinHostPort(local, port)) // zero for a link-local address
	return a
}

func hostOf(a net.Addr) string {
	host, _, _ := net.SplitHostPort(a.String())
	return host
}
