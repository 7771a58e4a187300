package tlsprofile

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"sluice/router/control/auth"
	"sluice/router/control/files"
)

// material is what the files of a profile say at one moment. It does not
// change: a reload makes another.
type material struct {
	roots       *x509.CertPool    // nil: the system's for servers, none for clients
	certificate []tls.Certificate // own: one, or none
	minVersion  uint16
	maxVersion  uint16
	ciphers     []uint16 // nil: Go's choice
	uid         uidFormat
	revocations []*x509.RevocationList
	digest      [sha256.Size]byte // of all the files

	// Server configurations are shared by all handshakes.
	open, asking, mutual *tls.Config
}

// load reads and checks every file of spec, and finds all that is wrong. The
// material is nil unless those are warnings.
func load(spec Spec) (*material, []*SpecError) {
	for _, path := range []*string{&spec.CACertFile, &spec.CertFile, &spec.PrivateKeyFile, &spec.UIDNameMappingFile, &spec.CRLFile} {
		if *path != "" {
			*path = files.Whole(*path) // which errors name
		}
	}
	l := loader{}
	m := &material{minVersion: tls.VersionTLS12, maxVersion: tls.VersionTLS13}
	if spec.CACertFile != "" {
		pem := l.read("caCertFile", spec.CACertFile)
		m.roots = x509.NewCertPool()
		if pem != nil && !m.roots.AppendCertsFromPEM(pem) {
			l.fail("caCertFile", fmt.Errorf(noCertificate, spec.CACertFile))
		}
	}
	m.certificate = l.certificate(spec)
	if spec.Protocols != "" {
		var err error
		var note string
		if m.minVersion, m.maxVersion, note, err = parseProtocols(spec.Protocols); err != nil {
			l.fail("protocols", err)
		} else if note != "" {
			l.warn("protocols", errors.New(note))
		}
	}
	if spec.Ciphers != "" {
		var err error
		if m.ciphers, err = parseCiphers(spec.Ciphers); err != nil {
			l.fail("ciphers", err)
		}
	}
	var err error
	if m.uid, err = parseUIDFormat(spec.UIDFormat); err != nil {
		l.warn("uidFormat", err)
	}
	if spec.UIDNameMappingFile != "" {
		if data := l.read("uidNameMappingFile", spec.UIDNameMappingFile); data != nil {
			if m.uid.names, err = parseNames(data); err != nil {
				l.fail("uidNameMappingFile", fmt.Errorf("%s %w", spec.UIDNameMappingFile, err))
			}
		}
	}
	if spec.CRLFile != "" {
		if data := l.read("crlFile", spec.CRLFile); data != nil {
			if m.revocations, err = parseCRLs(data); err != nil {
				l.fail("crlFile", fmt.Errorf("%s %w", spec.CRLFile, err))
			} else if err := outdated(m.revocations, time.Now()); err != nil {
				l.warn("crlFile", err)
			}
		}
	}
	if l.failed {
		return nil, l.problems
	}
	m.digest = sha256.Sum256(l.all)
	m.open = m.server(tls.NoClientCert)
	m.asking = m.server(tls.VerifyClientCertIfGiven)
	m.mutual = m.server(tls.RequireAndVerifyClientCert)
	return m, l.problems
}

// loader reads files and collects what is wrong with them.
type loader struct {
	problems []*SpecError
	failed   bool   // not all of them are warnings
	all      []byte // what was read, to tell whether it changed
}

func (l *loader) fail(attribute string, err error) {
	l.problems = append(l.problems, &SpecError{Attribute: attribute, Err: err})
	l.failed = true
}

func (l *loader) warn(attribute string, err error) {
	l.problems = append(l.problems, &SpecError{Attribute: attribute, Err: err, Warning: true})
}

// read returns the content of a file, or nil.
func (l *loader) read(attribute, path string) []byte {
	data, err := files.Read(path, files.MaxPEM)
	if err != nil {
		l.fail(attribute, err)
		return nil
	}
	l.all = append(append(l.all, attribute...), data...)
	return data
}

func (l *loader) certificate(spec Spec) []tls.Certificate {
	switch {
	case spec.CertFile == "" && spec.PrivateKeyFile == "":
		return nil
	case spec.PrivateKeyFile == "":
		// A file may hold both.
		spec.PrivateKeyFile = spec.CertFile
	case spec.CertFile == "":
		l.fail("privateKeyFile", errors.New("a private key needs a certificate; set certFile, too"))
		return nil
	}
	certPEM := l.read("certFile", spec.CertFile)
	keyPEM := certPEM
	if spec.PrivateKeyFile != spec.CertFile {
		keyPEM = l.read("privateKeyFile", spec.PrivateKeyFile)
	}
	var password auth.Secret
	if spec.Password != "" {
		var err error
		if password, _, err = auth.ResolvePassword(spec.Password, auth.PasswordForms{Literal: true}); err != nil {
			l.fail("password", err)
			return nil
		}
	}
	if certPEM == nil || keyPEM == nil {
		return nil
	}
	key, err := decryptKey(keyPEM, password.Reveal())
	switch {
	case errors.Is(err, ErrNoPassword):
		l.fail("privateKeyFile", fmt.Errorf("the key in %s %w", spec.PrivateKeyFile, err))
		return nil
	case errors.Is(err, errWrongPassword):
		l.fail("password", fmt.Errorf("%w in %s; use the password of this key", err, spec.PrivateKeyFile))
		return nil
	case errors.Is(err, errNoKey) && spec.PrivateKeyFile == spec.CertFile:
		l.fail("certFile", fmt.Errorf("%s %w; set privateKeyFile to the file that has it", spec.CertFile, err))
		return nil
	case errors.Is(err, errNoKey):
		l.fail("privateKeyFile", fmt.Errorf("%s %w", spec.PrivateKeyFile, err))
		return nil
	case err != nil:
		l.fail("privateKeyFile", fmt.Errorf("the key in %s %w", spec.PrivateKeyFile, err))
		return nil
	}
	pair, err := tls.X509KeyPair(certPEM, key)
	switch {
	case err == nil:
		return []tls.Certificate{pair}
	case !x509.NewCertPool().AppendCertsFromPEM(certPEM):
		l.fail("certFile", fmt.Errorf(noCertificate, spec.CertFile))
	case strings.Contains(err.Error(), "does not match"): // crypto/tls has no value for this error
		l.fail("certFile", fmt.Errorf("the key in %s does not belong to the first certificate in %s; use the key of this certificate", spec.PrivateKeyFile, spec.CertFile))
	case strings.Contains(err.Error(), "parse private key"):
		l.fail("privateKeyFile", fmt.Errorf("%s has no private key in a format that the router knows", spec.PrivateKeyFile))
	default:
		l.fail("certFile", fmt.Errorf("cannot use the certificate in %s with the key in %s: %w", spec.CertFile, spec.PrivateKeyFile, err))
	}
	return nil
}

const noCertificate = "%s has no certificate in PEM form"

func (m *material) base() *tls.Config {
	return &tls.Config{
		Certificates: m.certificate,
		MinVersion:   m.minVersion,
		MaxVersion:   m.maxVersion,
		CipherSuites: m.ciphers,
	}
}

// server makes the configuration for connections that come in.
func (m *material) server(auth tls.ClientAuthType) *tls.Config {
	c := m.base()
	c.ClientAuth = auth
	c.ClientCAs = m.roots
	if m.roots == nil {
		// Only caCertFile authenticates clients; a nil pool would trust every public CA.
		c.ClientCAs = x509.NewCertPool()
		if auth == tls.VerifyClientCertIfGiven {
			c.ClientAuth = tls.NoClientCert // a client that owns a certificate can still use its password
		}
	}
	c.VerifyConnection = func(state tls.ConnectionState) error { return m.revoked(state.VerifiedChains) }
	return c
}

// client makes the configuration for one connection that goes out.
func (m *material) client(serverName string, verifyHostname bool) *tls.Config {
	c := m.base()
	c.ServerName = serverName
	c.RootCAs = m.roots
	// crypto/tls can only skip all of the verification, or refuse certificates that have the
	// name of the host where Qpid Dispatch finds it, too. So all is verified here.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		err := m.verifyChain(state)
		if err == nil && verifyHostname {
			err = verifyName(state.PeerCertificates[0], serverName)
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
	return c
}

var errNoCertificate = errors.New("the server sent no certificate")

func (m *material) verifyChain(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errNoCertificate
	}
	opts := x509.VerifyOptions{Roots: m.roots, Intermediates: x509.NewCertPool()}
	for _, c := range state.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	chains, err := state.PeerCertificates[0].Verify(opts)
	if err != nil {
		return err
	}
	return m.revoked(chains)
}

// verifyName verifies that a certificate is for a host. One without alternative names may have
// it as the common name (RFC 6125 §6.4.4), which is what old instructions lead to.
func verifyName(c *x509.Certificate, host string) error {
	err := c.VerifyHostname(host)
	if err == nil || len(c.DNSNames)+len(c.IPAddresses)+len(c.EmailAddresses)+len(c.URIs) > 0 {
		return err
	}
	name := c.Subject.CommonName
	if name != "" && (name == host || (&x509.Certificate{DNSNames: []string{name}}).VerifyHostname(host) == nil) {
		return nil
	}
	return err
}

// soon is how long before the end of a certificate its owner is warned.
const soon = 14 * 24 * time.Hour

// ends returns when the own certificate ends, if that is past or soon.
func (m *material) ends(now time.Time) (time.Time, bool) {
	if len(m.certificate) == 0 || m.certificate[0].Leaf == nil {
		return time.Time{}, false
	}
	end := m.certificate[0].Leaf.NotAfter
	return end, now.Add(soon).After(end)
}
