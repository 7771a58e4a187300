package enroll

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/router/control/files"
	"sluice/router/control/internal/filewatch"
	"sluice/router/control/internal/meshdir"
	"sluice/router/control/tlsprofile"
	"sluice/router/listen"
)

// A Route is a connector to another site.
type Route struct {
	// Dialer returns a new Dialer, and the address for it.
	Dialer    func() (listen.Dialer, string)
	Connected func() bool
	// Report is told why the CRL exchange keeps failing, and "" when it no longer does.
	Report func(failure string)
}

// MemberOptions connect a Member to its router.
type MemberOptions struct {
	Profile  *tlsprofile.Profile // which reads the same directory
	OnCRL    func()              // called after the CRL has changed
	Log      zerolog.Logger
	Throttle zerolog.Sampler // for lines that strangers can provoke
}

// A Member is a running router's part in the mesh's PKI.
type Member struct {
	opts    MemberOptions
	dir     Dir
	ca      *x509.Certificate
	holdsCA bool
	cert    atomic.Pointer[x509.Certificate]
	cache   atomic.Pointer[registryCache] // only at the CA
	slots   chan struct{}                 // for certificate requests in progress
	stopped chan struct{}

	mu      sync.Mutex // guards the fields below; never held during I/O
	crl     *crl
	changed chan struct{}     // closed when crl is replaced
	routes  map[*Route]string // to the name of the site, while it is connected
	inbound map[string]int    // accepted CRL connections, by site
}

// NewMember reads a site's directory, which management cannot use from then on.
func NewMember(d Dir, o MemberOptions) (m *Member, err error) {
	m = &Member{
		opts: o, dir: d, holdsCA: d.Has(registryFile), routes: map[*Route]string{}, inbound: map[string]int{},
		slots: make(chan struct{}, maxConcurrent), stopped: make(chan struct{}), changed: make(chan struct{}),
	}
	if m.ca, m.crl, err = d.readTrust(); err != nil {
		return nil, err
	}
	meshdir.Protect(string(d))
	cert, err := d.readCert(CertFile)
	m.cert.Store(cert)
	return m, err
}

// Run renews the certificate and watches the directory until ctx is done.
func (m *Member) Run(ctx context.Context) {
	defer close(m.stopped)
	defer func() { m.cache.Swap(nil).close() }()
	l, _ := m.current()
	m.announce(l)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.keepRenewed(ctx) })
	filewatch.Run(ctx, []string{m.dir.Path(CRLFile), m.dir.Path(registryFile)}, func() (bool, error) { return false, m.reload() }, func(err error) {
		m.opts.Log.Error().Err(err).Msg("cannot use the mesh directory; the last CRL stays in force")
	})
}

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

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
