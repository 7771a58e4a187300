package tlsprofile

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"sluice/router/control/auth"
	"sluice/router/control/files"
)

// material is what the files of a profile say at one moment. It does not
// change: a reload makes another.
type material struct {
	trust       trust
	certificate []tls.Certificate // own: one, or none
	minVersion  uint16
	maxVersion  uint16
	ciphers     []uint16 // nil: Go's choice
	uid         uidFormat
	digest      [sha256.Size]byte // of all the files, and of how CRLs are applied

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
	var authorities []*x509.Certificate
	if spec.CACertFile != "" {
		authorities = l.authorities(spec)
		m.trust = newTrust(authorities, l.levels)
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
		} else if unknown := unknownCiphers(spec.Ciphers); unknown != nil {
			l.warn("ciphers", fmt.Errorf("ignoring the unknown cipher suite or group %s, as OpenSSL does; check the spelling", quoted(unknown)))
		}
	}
	var err error
	if m.uid, err = parseUIDFormat(spec.UIDFormat); err != nil {
		l.warn("uidFormat", err)
	}
	if spec.UIDNameMappingFile != "" {
		if data := l.read("uidNameMappingFile", spec.UIDNameMappingFile); data != nil {
			var conflicts []string
			if m.uid.names, conflicts, err = parseNames(spec.UIDNameMappingFile, data); err != nil {
				l.fail("uidNameMappingFile", err)
			} else if conflicts != nil {
				l.warn("uidNameMappingFile", fmt.Errorf("%s has several names for %.500s, and the last one counts; remove the others", spec.UIDNameMappingFile, quoted(conflicts)))
			}
		}
	}
	if spec.CRLFile != "" {
		spec.AllowExpiredCRL = spec.AllowExpiredCRL || spec.MeshDir != "" // a wrong clock at the CA must not stop traffic
		m.trust.revocation = l.revocation(spec, authorities)
	}
	if l.failed {
		return nil, l.problems
	}
	m.digest = sha256.Sum256(fmt.Append(l.all, spec.AllowMissingCRL, spec.AllowExpiredCRL))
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

	levels trustLevels // of caCertFile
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
	certPEM := l.readPEM("certFile", spec.CertFile)
	keyPEM := certPEM
	if spec.PrivateKeyFile != spec.CertFile {
		keyPEM = l.readPEM("privateKeyFile", spec.PrivateKeyFile)
	}
	var password auth.Secret
	if spec.Password != "" {
		var err error
		if password, _, err = auth.ResolvePassword(spec.Password, auth.PasswordForms{Literal: true}); err != nil {
			l.fail("password", err)
			return nil
		}
		if warning := auth.PasswordFileWarning(spec.Password); warning != "" {
			l.warn("password", errors.New(warning))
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
	c.ClientCAs = m.trust.clients.all
	if c.ClientCAs == nil {
		// Only caCertFile authenticates clients; a nil pool would trust every public CA.
		c.ClientCAs = x509.NewCertPool()
		if auth == tls.VerifyClientCertIfGiven {
			c.ClientAuth = tls.NoClientCert // a client that owns a certificate can still use its password
		}
	}
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return nil // crypto/tls has enforced ClientAuth
		}
		return m.trust.verify(state, x509.ExtKeyUsageClientAuth)
	}
	// Session tickets use the keys of this configuration, so a change of any file voids them.
	c.WrapSession, c.UnwrapSession = c.EncryptTicket, c.DecryptTicket
	return c
}

// client makes the configuration for one connection that goes out.
func (m *material) client(serverName string, verifyHostname bool) *tls.Config {
	c := m.base()
	c.ServerName = serverName
	c.RootCAs = m.trust.all
	// crypto/tls can only skip all of the verification, or refuse certificates that have the
	// name of the host where Qpid Dispatch finds it, too. So all is verified here.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		err := m.trust.verify(state, x509.ExtKeyUsageServerAuth)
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

// verifyName verifies that a certificate is for a host. One without alternative names may have
// it as the common name (RFC 6125 §6.4.4), which is what old instructions lead to.
func verifyName(c *x509.Certificate, host string) error {
	// Proton matches IP addresses against DNS names, so certificates made for it have them there.
	if ip := net.ParseIP(host); ip != nil && slices.ContainsFunc(c.DNSNames, func(name string) bool { return ip.Equal(net.ParseIP(name)) }) {
		return nil
	}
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
