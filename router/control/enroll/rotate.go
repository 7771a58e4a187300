package enroll

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A rotation of the CA's key has two steps. During the overlap, every site trusts both CAs, but the old CA still signs the
// CRL and all certificates that routers present, so peers that know only the old CA keep working. Each site fetches a
// certificate from the new CA and keeps it in reserve. The CRL that ends the rotation makes the site switch to that
// certificate, without the CA's help.

// A Rotation lists the sites, clients and invitations that have no certificate from the CA's new key.
type Rotation struct {
	Sites, Clients []string
	Invitations    []string // whose tokens pin the old key
}

// StartRotation creates the CA's next key, unless a rotation is under way, and waits a little for the sites that are online.
func (d Dir) StartRotation(ctx context.Context) (Rotation, error) {
	if err := d.withAuthority((*authority).startRotation); err != nil {
		return Rotation{}, err
	}
	s := d.survey(ctx, surveyRequest{WaitForNext: true})
	var pending Rotation
	err := d.withAuthority(func(a *authority) error {
		pending = a.pending(s)
		return nil
	})
	return pending, err
}

func (a *authority) startRotation() error {
	if a.next != nil {
		return nil
	}
	key, err := a.dir.ensureKey(nextKeyFile)
	if err != nil {
		return err
	}
	der, err := newCA(a.holder, key)
	if err != nil {
		return err
	}
	signature, err := a.sign(kindSuccessor, der)
	if err != nil {
		return err
	}
	if len(a.lineage.CAs) == 0 {
		a.lineage.CAs = []successor{{Certificate: a.ca.Raw}}
	}
	a.lineage = lineage{CAs: append(slices.Clone(a.lineage.CAs), successor{der, signature}), Rotating: true}
	if a.next, err = x509.ParseCertificate(der); err != nil {
		return err
	}
	a.nextKey = key
	if err := a.save(); err != nil {
		return err
	}
	return a.dir.settleTrust(a.crl)
}

func (a *authority) pending(s survey) (p Rotation) {
	for _, r := range a.Sites {
		switch {
		case r.State == invited:
			p.Invitations = append(p.Invitations, r.Name)
		case !a.lagsBehind(r, s):
		case !validRole(r.Role):
			p.Clients = append(p.Clients, r.Name)
		case r.Name != a.holder: // the holder issues its own certificate
			p.Sites = append(p.Sites, r.Name)
		}
	}
	return p
}

// lagsBehind reports whether a site or client lacks a certificate from the new key. It prefers the site's answer in the
// survey to the registry: the site may have failed to store its certificate, and a restored registry may have lost it.
func (a *authority) lagsBehind(r *record, s survey) bool {
	if answer, ok := s.answers[r.Name]; a.next != nil && r.State == joined && ok {
		return !answer.HasNext
	}
	return a.hasOldCertificate(r)
}

var errNoRotation = errors.New("the CA's key has never been rotated; start with \"sluice mesh rotate\"")

// FinishRotation ends the trust in the old key. Unless forced, it refuses while a site or client has no new certificate. It
// returns the sites, clients and invitations that are left behind.
func (d Dir) FinishRotation(ctx context.Context, force bool) (left Rotation, err error) {
	if err := d.withAuthority(func(*authority) error { return nil }); err != nil {
		return left, err
	}
	s := d.survey(ctx, surveyRequest{WaitForNext: true})
	err = d.withAuthority(func(a *authority) error {
		switch left = a.pending(s); {
		case a.next == nil && len(a.retired) == 0:
			return errNoRotation
		case a.next == nil: // finished, perhaps by a command that was killed
			left.Invitations = nil
			return a.afterRotation()
		case !force && len(left.Sites)+len(left.Clients) > 0:
			return left.refusal()
		}
		return a.finishRotation()
	})
	if err == nil {
		s = d.survey(ctx, surveyRequest{}) // so that the old key is refused when the command returns
		for _, name := range s.unconfirmed() {
			if !slices.Contains(left.Sites, name) {
				left.Sites = append(left.Sites, name)
			}
		}
	}
	return left, err
}

func (p Rotation) refusal() error {
	var reasons []string
	if len(p.Sites) > 0 {
		reasons = append(reasons, "these sites have not stored one, which needs a writable directory and a way to the CA's router: "+Names(p.Sites))
	}
	if p.Clients != nil {
		reasons = append(reasons, "these clients must run \"sluice mesh renew\": "+Names(p.Clients))
	}
	return fmt.Errorf("not all have a certificate from the new key; %s; wait for them, revoke them, or use --force", strings.Join(reasons, "; "))
}

func (a *authority) finishRotation() error {
	own := a.find(a.holder)
	c, err := a.dir.readCert(CertFile)
	if err != nil {
		return err
	}
	der, err := a.issue(own, c.PublicKey, true) // its router may not have run during the overlap
	if err != nil {
		return err
	}
	if err := a.dir.replace(nextCertFile, encodePEM(pemCert, der)); err != nil {
		return err
	}
	a.trust, a.key, a.nextKey = trust{ca: a.next, retired: append(slices.Clone(a.retired), a.ca)}, a.nextKey, nil
	a.lineage.Rotating = false
	a.Sites = slices.DeleteFunc(a.Sites, func(r *record) bool { return r.State == invited })
	a.followNames()
	a.promoteCertificates()
	if err := a.save(); err != nil {
		return err
	}
	return a.afterRotation()
}

// followNames restores the revoked names whose invitations have been removed.
func (a *authority) followNames() {
	for _, e := range a.crl.entries {
		if e.State == revoked && a.find(e.Name) == nil {
			a.apply(e)
		}
	}
}

// afterRotation updates the CA's keys, the site's certificates and the document's signature, once the end of a rotation is
// published.
func (a *authority) afterRotation() error {
	if err := a.settleKeys(); err != nil {
		return err
	}
	if err := a.dir.settleTrust(a.crl); err != nil {
		return err
	}
	return a.resignDocument()
}

// settleKeys destroys the old key after a rotation.
func (a *authority) settleKeys() error {
	if key, err := a.dir.readKey(nextKeyFile); err != nil || !certifies(a.ca, key.Public()) {
		return nil //nolint:nilerr // there is no such key
	}
	if err := a.dir.replace(caKeyFile, encodeKey(a.key)); err != nil {
		return err
	}
	return a.dir.remove(nextKeyFile)
}

// promoteCertificates puts the reserve certificates in place after a rotation, and drops those of an abandoned one.
func (a *authority) promoteCertificates() {
	for _, r := range a.Sites {
		c, err := x509.ParseCertificate(r.NextCertificate)
		if err == nil && namesIssuer(c, a.next) {
			continue
		}
		r.NextCertificate = nil
		if err == nil && namesIssuer(c, a.ca) && r.State == joined {
			r.record(c)
		}
	}
}

// settleTrust makes the site's certificates agree with a list that has been stored. The directory must be locked.
func (d Dir) settleTrust(l *crl) error {
	reserve, err := d.readCert(nextCertFile)
	if err != nil && len(l.lineage.CAs) == 0 {
		return nil //nolint:nilerr // there has been no rotation
	}
	if own, err := d.readCert(CertFile); err == nil && reserve != nil && namesIssuer(reserve, l.ca) && !namesIssuer(own, l.ca) {
		if err := d.replace(CertFile, encodePEM(pemCert, reserve.Raw)); err != nil {
			return err
		}
	}
	if err := d.ensure(CAFile, append(l.bundle(), d.foreignCAs()...)); err != nil || reserve == nil || namesIssuer(reserve, l.next) {
		return err
	}
	return d.remove(nextCertFile)
}

// foreignCAs returns the blocks of CAFile that an operator has added.
func (d Dir) foreignCAs() (blocks []byte) {
	for _, b := range d.readBlocks(CAFile) {
		if c, err := x509.ParseCertificate(b.Bytes); err != nil || !strings.HasPrefix(c.Subject.CommonName, caNamePrefix) {
			blocks = append(blocks, encodePEM(b.Type, b.Bytes)...)
		}
	}
	return blocks
}

// Names joins names for use in a message. It shortens a long list.
func Names(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
