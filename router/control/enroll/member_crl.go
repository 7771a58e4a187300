package enroll

import (
	"crypto/tls"
	"errors"
	"fmt"

	"sluice/router/control/files"
)

func (m *Member) current() (*crl, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.crl, m.changed
}

func (m *Member) reload() error {
	if l, err := m.dir.readCRL(m.ca); err == nil { // store repairs a damaged or older file
		m.adopt(l)
	}
	if err := m.store(); err != nil || !m.holdsCA {
		return err
	}
	return m.loadCache().err
}

// adopt puts l in force if it is newer.
func (m *Member) adopt(l *crl) {
	m.mu.Lock()
	newer := l.newerThan(m.crl)
	if newer {
		close(m.changed)
		m.crl, m.changed = l, make(chan struct{})
	}
	m.mu.Unlock()
	if newer {
		m.announce(l)
	}
}

func (m *Member) announce(l *crl) {
	if l.revokes(m.cert.Load()) {
		m.opts.Log.Error().Msg("this router is excluded from the mesh: " + errRevoked.Error())
	}
	m.opts.OnCRL()
}

// store writes the CRL in force, unless the file is as new.
func (m *Member) store() error {
	unlock, err := files.Lock(string(m.dir))
	if err != nil {
		return err
	}
	defer unlock()
	if ca, err := m.dir.readCert(CAFile); err != nil || !ca.Equal(m.ca) {
		return fmt.Errorf("%s has changed; restart the router", m.dir.Path(CAFile))
	}
	l, _ := m.current()
	if stored, err := m.dir.readCRL(m.ca); err == nil && !l.newerThan(stored) {
		return nil
	}
	return m.dir.replace(CRLFile, encodePEM(pemCRL, l.Raw))
}

// Peer identifies the site at the other end of a verified TLS connection, and fails if it has been revoked.
func (m *Member) Peer(state *tls.ConnectionState) (name, role string, err error) {
	if state == nil || len(state.PeerCertificates) == 0 {
		return "", "", errors.New("routers of this mesh must present a certificate; set requireSsl: yes and saslMechanisms: EXTERNAL in the listener")
	}
	name, role = Identity(state.PeerCertificates[0])
	if l, _ := m.current(); l.revokes(state.PeerCertificates[0]) {
		err = fmt.Errorf("site %q has been revoked", name)
	}
	return name, role, err
}

// Limits on the sites that one router connects to.
var maxTargets = map[string]int{Interior: 8, Edge: 3}

// Targets returns the sites to connect to: the oldest that have an address. If two both have one, the newer connects.
func (m *Member) Targets() (sites []Site) {
	l, _ := m.current()
	cert := m.cert.Load()
	name, role := Identity(cert)
	for _, s := range l.sites {
		if s.State != joined || s.Address.Host == "" {
			continue
		}
		if s.Name == name || len(sites) == maxTargets[role] || l.revokes(cert) {
			break
		}
		sites = append(sites, s)
	}
	return sites
}
