package enroll

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"sluice/router/control/enroll/internal/overlay"
)

// Sites report to the CA the state that it has lost: a CRL that the CA's own does not cover, and certificates that no CRL
// lists.
const (
	kindMerge    = "ca-merge"
	kindUnlisted = "ca-unlisted"

	maxUnlisted = 64 // certificates waiting to be reported; any others are noticed again at their connections' heartbeats
	// reportDelay gives a CRL that lists the site time to arrive first, because it has more information than the site's
	// certificate.
	reportDelay = 3 * time.Second
)

// Disagreement says why the site's list and the CA's have not been merged, or returns "".
func (m *Member) Disagreement() string {
	if text := m.disagreement.Load(); text != nil {
		return *text
	}
	return ""
}

// notice queues a peer's certificate to be reported to the CA, if the CRL lacks it.
func (m *Member) notice(l *crl, c *x509.Certificate) {
	if l.unlisted(c) {
		select {
		case m.unlisted <- c:
		default:
		}
	}
}

// keepReportingForks calls reportFork whenever the CRLs change, and retries until a fork is merged. It runs until ctx is
// done.
func (m *Member) keepReportingForks(ctx context.Context) {
	for failures := 0; ; {
		_, changed := m.current()
		var retry <-chan time.Time
		if err := m.reportFork(ctx); err == nil {
			failures = 0
			m.disagreement.Store(nil)
		} else if retry, failures = time.After(min(minPause<<min(failures, 8), time.Minute)), failures+1; failures == maxFailures {
			text := "two lists of the sites differ, as after a restore of the CA, and cannot be merged yet: " + err.Error()
			m.disagreement.Store(&text)
			m.opts.Log.Warn().Msg(text)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-retry:
		}
	}
}

// keepReportingUnlisted reports the certificates that notice has queued to the CA. It runs until ctx is done.
func (m *Member) keepReportingUnlisted(ctx context.Context) {
	waiting := map[string]*x509.Certificate{}
	due := (<-chan time.Time)(nil)
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-m.unlisted:
			if len(waiting) == 0 {
				due = time.After(reportDelay)
			}
			if len(waiting) < maxUnlisted {
				waiting[serialOf(c)] = c
			}
		case <-due:
			for _, c := range waiting {
				if l, _ := m.current(); l.unlisted(c) {
					m.node.Ask(ctx, overlay.Request{Kind: kindUnlisted, To: overlay.ToCA, Body: c.Raw})
				}
			}
			clear(waiting)
		}
	}
}

// reportFork sends the CRL in force and its rival to the CA for merging. It returns nil only if there is no rival, because
// the merged CRL arrives later, like any other CRL.
func (m *Member) reportFork(ctx context.Context) error {
	l, rival := m.lists()
	if rival == nil {
		return nil
	}
	for _, each := range []*crl{l, rival} {
		if r := m.node.Ask(ctx, overlay.Request{Kind: kindMerge, To: overlay.ToCA, Body: each.Raw})[0]; r.Err != nil {
			return fmt.Errorf("site %q: %w", r.Site, r.Err)
		}
	}
	return errors.New("the CA's merged list has not arrived")
}

func (m *Member) serveMerge(_ context.Context, r overlay.Request) ([]byte, error) {
	known, _ := m.current()
	l, err := parseCRL(r.Body, known.ca)
	switch {
	case err != nil:
		return nil, err
	case !l.ca.Equal(known.ca) || (l.term > known.term && l.holder != m.name()):
		return nil, m.acceptCRL(r.From, r.Body)
	}
	if c := m.cached(); c.err != nil || c.crl.replaces(l) {
		return nil, c.err
	}
	return nil, m.recoverFrom(l)
}

// recoverFrom merges l into the CA's state, and publishes the result. The CA's next CRL would otherwise drop sites that it
// has lost, and readmit revoked sites.
func (m *Member) recoverFrom(l *crl) error {
	return m.dir.withAuthority(func(a *authority) error {
		if !l.ca.Equal(a.ca) || (l.term > a.term && l.holder != a.holder) {
			return errors.New("the CA has changed meanwhile")
		}
		news := a.absorb(l)
		if r := a.find(a.holder); r.State != joined || r.serial() != serialOf(m.cert.Load()) {
			return fmt.Errorf("site %q has been revoked, so it cannot hold the CA; run \"sluice mesh restore\" at another site", a.holder)
		}
		if !l.legacy && l.newerThan(a.crl) && l.replaces(a.crl) {
			if err := a.succeed(l); err != nil {
				return err
			}
		}
		if l.next != nil && a.next == nil {
			m.opts.Log.Warn().Msg("the CA's backup is older than the rotation that was under way; run \"sluice mesh rotate\" again")
		}
		if err := a.save(); err != nil {
			return err
		}
		for _, e := range news {
			m.opts.Log.Warn().Str("site", e.Name).Str("state", string(e.State)).Msg("the CA has recovered an entry from another site's list")
		}
		m.adopt(a.crl)
		return nil
	})
}

func (m *Member) serveUnlisted(_ context.Context, r overlay.Request) ([]byte, error) {
	c, err := x509.ParseCertificate(r.Body)
	if err != nil {
		return nil, err
	}
	if cache := m.cached(); cache.err != nil || !cache.crl.unlisted(c) || c.CheckSignatureFrom(cache.crl.ca) != nil {
		return nil, cache.err
	}
	return nil, m.dir.withAuthority(func(a *authority) error {
		state, err := a.takeBack(c)
		if err == nil && state != "" {
			m.opts.Log.Warn().Str("site", c.Subject.CommonName).Str("state", string(state)).Msg("the CA has recovered the certificate of a site")
			m.adopt(a.crl)
		}
		return err
	})
}
