package tlsprofile

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"time"
)

// revocation checks chains as "openssl verify -crl_check_all" does: each certificate below the
// trust anchor needs a current CRL from its issuer that does not list it.
type revocation struct {
	lists                      []*crl
	allowMissing, allowExpired bool
}

// check returns why a verified chain is not acceptable. A nil revocation accepts all.
func (r *revocation) check(chain []*x509.Certificate, now time.Time) error {
	if r == nil {
		return nil
	}
	// If an intermediate is the anchor, its issuer's key is unknown: a CRL that lists it is believed unverified.
	if anchor := chain[len(chain)-1]; !selfIssued(anchor) {
		named := slices.DeleteFunc(r.namedFor(anchor.Issuer), func(l *crl) bool { return l.otherKey(anchor.AuthorityKeyId) })
		if err := checkListed(named, anchor); err != nil {
			return err
		}
	}
	var unknown error // revocation anywhere in the chain is the better explanation
	for i, c := range chain[:len(chain)-1] {
		lists, err := r.issuedBy(chain[i+1], now)
		if err := checkListed(r.withoutLiftedHolds(lists, c, now), c); err != nil {
			return err
		}
		if err == nil {
			err = r.checkUsable(slices.DeleteFunc(lists, func(l *crl) bool { return !l.covers(c) }), chain[i+1], now)
		}
		if err != nil && unknown == nil {
			unknown = fmt.Errorf("the revocation status of %s is unknown: %w", c.Subject, err)
		}
	}
	return unknown
}

var errRevoked = errors.New("has been revoked")

func checkListed(lists []*crl, c *x509.Certificate) error {
	if slices.ContainsFunc(lists, func(l *crl) bool { return l.lists(c) }) {
		return fmt.Errorf("the certificate of %s %w", c.Subject, errRevoked)
	}
	return nil
}

// withoutLiftedHolds leaves out the lists whose hold on c the newest delta has lifted (RFC 5280 §6.3.3). The lists must have
// been verified. A delta that is not current lifts nothing, and none lifts a revocation for another reason.
func (r *revocation) withoutLiftedHolds(lists []*crl, c *x509.Certificate, now time.Time) []*crl {
	serial := c.SerialNumber.Text(16)
	return slices.DeleteFunc(slices.Clone(lists), func(old *crl) bool {
		if !old.held[serial] {
			return false
		}
		var newest *crl
		for _, l := range lists {
			if l.updates(old) && !now.Before(l.ThisUpdate) && (newest == nil || l.Number.Cmp(newest.Number) > 0) {
				newest = l
			}
		}
		return newest != nil && newest.released[serial] && (r.allowExpired || newest.checkTime(now) == nil)
	})
}

func (r *revocation) namedFor(issuer pkix.Name) []*crl {
	name := canonicalName(issuer)
	return slices.DeleteFunc(slices.Clone(r.lists), func(l *crl) bool { return l.issuer != name })
}

// latest leaves out superseded lists.
func latest(lists []*crl, now time.Time) []*crl {
	return slices.DeleteFunc(slices.Clone(lists), func(old *crl) bool {
		return slices.ContainsFunc(lists, func(l *crl) bool { return l.supersedes(old, now) })
	})
}

// issuedBy returns the latest lists that ca has signed. It fails if a list claims to be from ca,
// cannot be verified, and has no valid list of the same age or newer beside it.
func (r *revocation) issuedBy(ca *x509.Certificate, now time.Time) ([]*crl, error) {
	var signed, forged []*crl
	for _, l := range r.namedFor(ca.Subject) {
		if l.signedBy(ca) {
			signed = append(signed, l)
		} else if !l.otherKey(ca.SubjectKeyId) {
			forged = append(forged, l)
		}
	}
	for _, f := range forged {
		if !slices.ContainsFunc(signed, func(l *crl) bool { return !l.ThisUpdate.Before(f.ThisUpdate) }) {
			return nil, fmt.Errorf("the signature on the CRL of %s cannot be verified; replace it with one that this CA has signed", ca.Subject)
		}
	}
	if signed != nil && ca.KeyUsage != 0 && ca.KeyUsage&x509.KeyUsageCRLSign == 0 {
		return nil, fmt.Errorf("%s may not sign CRLs; reissue its certificate with the key usage cRLSign", ca.Subject)
	}
	return latest(signed, now), nil
}

// checkUsable returns nil if one of the lists of ca is complete and current.
func (r *revocation) checkUsable(lists []*crl, ca *x509.Certificate, now time.Time) (problem error) {
	for _, l := range lists {
		switch err := l.checkTime(now); {
		case l.delta:
		case l.unsupported != nil:
			problem = fmt.Errorf("the CRL of %s cannot be used, because %w; use a complete CRL", ca.Subject, l.unsupported)
		case err != nil && !r.allowExpired:
			problem = fmt.Errorf("%w; "+renewCRL, err)
		default:
			return nil
		}
	}
	if problem == nil && !r.allowMissing {
		return fmt.Errorf("no CRL of %s applies; add it to crlFile, or set allowMissingCrl: yes in the sslProfile", ca.Subject)
	}
	return problem
}

const renewCRL = "install a current one, or set allowExpiredCrl: yes in the sslProfile"

// audit finds in advance what would make check fail for certificates that are not revoked.
func (r *revocation) audit(authorities []*x509.Certificate, now time.Time) (problems []error) {
	const maxProblems = 5 // a bundle of public CAs would yield hundreds
	reported := make(map[string]bool)
	for _, ca := range authorities {
		lists, err := r.issuedBy(ca, now)
		if err = cmp.Or(err, r.checkUsable(lists, ca, now)); err != nil && (ca.IsCA || ca.Version < 3) {
			problems = append(problems, fmt.Errorf("certificates will be refused: %w", err))
			reported[canonicalName(ca.Subject)] = true
		}
	}
	for _, l := range latest(r.lists, now) {
		switch err := l.checkTime(now); {
		case err == nil || reported[l.issuer]:
		case r.allowExpired || l.delta:
			problems = append(problems, fmt.Errorf("%w, but the router still uses it; install a current one", err))
		default:
			problems = append(problems, fmt.Errorf("certificates will be refused: %w; "+renewCRL, err))
		}
	}
	if n := len(problems) - maxProblems; n > 0 {
		problems = append(problems[:maxProblems], fmt.Errorf("%d more CAs have no usable CRL", n))
	}
	return problems
}
