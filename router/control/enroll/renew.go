package enroll

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

const (
	clockCheck    = time.Minute // timers stand still while a machine is suspended
	maxRenewPause = 5 * time.Minute
)

// Overdue reports whether renewal has been failing for a sixth of the certificate's lifetime.
func (m *Member) Overdue() bool {
	c := m.cert.Load()
	due := renewalTime(c)
	return time.Since(due) > c.NotAfter.Sub(due)/4
}

func (m *Member) keepRenewed(ctx context.Context) {
	for pause, failures := time.Duration(0), 0; sleep(ctx, pause); {
		c := m.cert.Load()
		if wait := time.Until(renewalTime(c)); wait > 0 && !premature(c) {
			pause = min(wait, clockCheck)
			continue
		}
		err := m.renew(ctx)
		if err == nil {
			pause, failures = time.Second, 0
			m.opts.Log.Info().Time("notAfter", m.cert.Load().NotAfter).Msg("mesh certificate renewed")
			continue
		}
		// The first attempt may come before the connectors have started, or by the CA's clock too early.
		if failures++; failures > 1 && failures&(failures-1) == 0 && ctx.Err() == nil {
			m.opts.Log.Warn().Time("notAfter", c.NotAfter).Err(err).Msg("cannot renew the mesh certificate; retrying")
		}
		pause = min(minPause<<min(failures, 16), max(time.Until(c.NotAfter)/100, maxPause), maxRenewPause)
		pause -= rand.N(pause / 2)
	}
}

// renew keeps the key, so it replaces one file, and works with an expired certificate.
func (m *Member) renew(ctx context.Context) error {
	old := m.cert.Load()
	name, role := Identity(old)
	key, err := m.dir.readKey(KeyFile)
	if err != nil {
		return err
	}
	q := new(request)
	if q.CSR, err = newCSR(key, name, Address{}); err != nil {
		return err
	}
	install := func(response message, err error) error {
		if err != nil {
			return err
		}
		c, err := parseIssued(response.Certificate, m.ca, key, name, role)
		if err != nil {
			return err
		}
		if !c.NotBefore.After(old.NotBefore) && !premature(old) {
			return errors.New("the CA does not consider the certificate due yet; check the clocks")
		}
		if err := m.dir.replace(CertFile, encodePEM(pemCert, c.Raw)); err != nil {
			return err
		}
		if _, err := m.opts.Profile.Reload(); err != nil {
			return err
		}
		m.cert.Store(c)
		return nil
	}
	return m.obtain(ctx, q, install)
}

// obtain gives the CA's response to a request of this site to install.
func (m *Member) obtain(ctx context.Context, q *request, install func(message, error) error) (err error) {
	if m.isCA() {
		if q.csr, _, err = parseCSR(q.CSR); err != nil {
			return err
		}
		return install(m.sign(q, "local"))
	}
	return m.requestCertificate(ctx, q, install)
}
