package enroll

import (
	"errors"
	"fmt"
)

// sign answers a certificate request at the CA. As long as the cache is current, it locks and reads the directory only if it
// has to issue a new certificate.
func (m *Member) sign(q *request, from string) (response message, err error) {
	c := m.cached()
	name := q.csr.Subject.CommonName
	if c.err != nil {
		return message{}, c.err
	}
	v, err := m.dir.review(c.sites, q)
	if errors.Is(err, errRevoked) && q.WantCRL { // so that a former holder of the CA learns of its revocation
		response.CRL = c.crl.Raw
	}
	if err != nil {
		return response, fmt.Errorf("site %q: %w", name, err)
	}
	if q.forListener() {
		return m.signListener(q)
	}
	if !v.issue {
		return m.withDocument(q, q.grant(v.current.Raw, c.crl)), nil
	}
	err = m.dir.withAuthority(func(a *authority) error {
		der, issued, err := a.enroll(q)
		if err != nil {
			return fmt.Errorf("site %q: %w", name, err)
		}
		m.adopt(a.crl)
		response = m.withDocument(q, q.grant(der, a.crl))
		if issued {
			m.opts.Log.Info().Str("site", name).Str("peer", from).Bool("renewal", q.Proof == nil).Msg("certificate issued")
		}
		return nil
	})
	return response, err
}

// grant returns the response with a certificate. A site that joins also needs the CRL.
func (q *request) grant(certificate []byte, l *crl) message {
	if q.Proof == nil && !q.WantCRL {
		return message{Certificate: certificate}
	}
	return message{Certificate: certificate, CRL: l.Raw}
}
