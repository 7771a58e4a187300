package enroll

import (
	"context"
	"sync"
	"time"

	"sluice/router/listen"
)

const (
	heartbeat   = 10 * time.Second // well within the idle timeouts of proxies
	idleTimeout = 3 * heartbeat
	minPause    = 250 * time.Millisecond
	maxPause    = 5 * time.Second
	maxFailures = 4 // in a row, at which an exchange is reported as failing
	maxInbound  = 4 // CRL connections from one site, each of which can hold maxMessage
)

// Follow exchanges CRLs over a connector's route, and uses it for certificate requests, until ctx is done.
func (m *Member) Follow(ctx context.Context, r *Route) {
	m.setRoute(r, "")
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.routes, r)
	}()
	failures := 0
	reset := func() {
		failures = 0
		r.Report("")
	}
	for pause := minPause; sleep(ctx, pause); {
		if !r.Connected() { // the connector reports why, and backs off
			pause = minPause
			reset()
			continue
		}
		began := time.Now()
		d, address := r.Dialer()
		p, err := dial(ctx, d, address, protoCRL)
		if err == nil {
			name, _, _ := m.Peer(p.TLS)
			m.setRoute(r, name)
			err = m.exchangeCRLs(ctx, p, reset)
			m.setRoute(r, "")
		}
		if pause = min(2*pause, maxPause); time.Since(began) > idleTimeout {
			pause = minPause
		}
		if err == nil {
			continue
		}
		if failures++; failures >= maxFailures {
			r.Report(err.Error())
		}
		if failures == maxFailures {
			m.opts.Log.Warn().Str("address", address).Err(err).Msg("cannot exchange the mesh's CRL with this peer; retrying")
		}
	}
}

func (m *Member) setRoute(r *Route, site string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.routes[r] = site
}

// serveCRLs runs an accepted connection. After a failure, the other end reports and reconnects.
func (m *Member) serveCRLs(ctx context.Context, p listen.Peer) {
	site, _, _ := m.Peer(p.TLS)
	defer m.countInbound(site, -1)
	if m.countInbound(site, 1) > maxInbound {
		_ = p.Conn.Close()
		return
	}
	_ = m.exchangeCRLs(ctx, p, func() {})
}

func (m *Member) countInbound(site string, delta int) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inbound[site] += delta; m.inbound[site] == 0 {
		delete(m.inbound, site)
	}
	return m.inbound[site]
}

// exchangeCRLs runs either end of protoCRL. Until it returns, it calls received for each valid CRL.
func (m *Member) exchangeCRLs(ctx context.Context, p listen.Peer, received func()) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer closeWith(ctx, p.Conn)()
	if _, _, err := m.Peer(p.TLS); err != nil {
		return err
	}
	l, changed := m.current() // before the peer's can replace it, for recoverRevocations
	failed := make(chan error, 1)
	wg.Go(func() { failed <- m.receiveCRLs(p, received) })
	for sent := (*crl)(nil); ; l, changed = m.current() {
		var update message
		if l != sent {
			sent, update.CRL = l, l.Raw
		}
		// A revoked peer still gets the CRL that says so, for its log and for the sites behind it.
		if err := write(p.Conn, update); err != nil || l.revokes(p.TLS.PeerCertificates[0]) {
			return err
		}
		select {
		case err := <-failed:
			return err
		case <-m.stopped:
			return nil
		case <-changed:
		case <-time.After(heartbeat):
		}
	}
}

func (m *Member) receiveCRLs(p listen.Peer, received func()) error {
	for unsaved := false; ; {
		var update message
		if err := read(p.Conn, &update, maxMessage, idleTimeout); err != nil {
			return err
		}
		if update.CRL != nil {
			l, err := parseCRL(update.CRL, m.ca)
			if err != nil {
				return err
			}
			received()
			m.recoverRevocations(l)
			if known, _ := m.current(); l.newerThan(known) {
				m.adopt(l)
				unsaved = true
			}
		}
		if unsaved { // retried at each heartbeat
			err := m.store()
			if unsaved = err != nil; unsaved {
				m.opts.Log.Error().Err(err).Msg("the mesh's new CRL is in force, but cannot be stored; meshDir must be writable")
			}
		}
	}
}
