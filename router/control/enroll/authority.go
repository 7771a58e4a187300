package enroll

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

const (
	maxSites   = 4096
	maxSerials = 8 // serial numbers kept for a site: its first, and more than can be valid at once
)

// Init creates a CA and the first site, whose configuration is conf. It resumes an interrupted Init.
func (d Dir) Init(name string, at Address, lifetime time.Duration, conf []byte) error {
	return d.InitWith(name, at, lifetime, nil, conf)
}

// InitWith is Init for a first site with client hosts.
func (d Dir) InitWith(name string, at Address, lifetime time.Duration, clientHosts []string, conf []byte) error {
	seconds := int64(lifetime.Seconds())
	if err := cmp.Or(checkName(name), checkLifetime(seconds)); err != nil {
		return err
	}
	unlock, err := d.claim()
	if err != nil {
		return err
	}
	defer unlock()
	switch {
	case d.Has(ConfigFile):
		return d.occupied(ConfigFile)
	case d.Has(KeyFile) && !d.Has(caKeyFile): // the key was left by a join
		return d.occupied(KeyFile)
	case d.Has(ClientKeyFile):
		return d.occupied(ClientKeyFile)
	}
	if err := d.ensureCA(name); err != nil {
		return err
	}
	key, err := d.ensureKey(KeyFile)
	if err != nil {
		return err
	}
	ca, err := d.readCert(CAFile)
	if err != nil {
		return err
	}
	l := noList(ca, name)
	if d.Has(CRLFile) || d.Has(CertFile) {
		if l, err = d.readCRL(ca); err != nil {
			return err
		}
	}
	a, err := d.loadAuthority(l)
	switch {
	case err != nil:
	case a.Sites == nil && (l.holder != name || (l.sites != nil && l.sites[0].Address != at)):
		err = d.occupied(CRLFile)
	case a.Sites == nil:
		first := &record{Site: Site{Name: name, Role: Interior, Address: at}}
		first.ClientHosts = clientHosts
		if e := l.byName[name]; e != nil {
			first.Serials = []string{e.Serial}
		}
		a.registry = registry{versioned{formatVersion}, seconds, []*record{first}}
		_, err = a.issue(first, key.Public(), false)
	case a.Sites[0].Name != name || a.Sites[0].Address != at || a.LifetimeSeconds != seconds || !slices.Equal(a.Sites[0].ClientHosts, clientHosts):
		err = d.occupied(registryFile)
	default:
		err = a.publish()
	}
	if err != nil {
		return err
	}
	if err := d.create(CertFile, encodePEM(pemCert, a.Sites[0].Certificate)); err != nil {
		return err
	}
	if err := a.initListener(a.Sites[0], key); err != nil {
		return err
	}
	return d.create(ConfigFile, conf)
}

func (d Dir) ensureCA(name string) error {
	if d.Has(CAFile) {
		return nil
	}
	key, err := d.ensureKey(caKeyFile)
	if err != nil {
		return err
	}
	der, err := newCA(name, key)
	if err != nil {
		return err
	}
	return d.create(CAFile, encodePEM(pemCert, der))
}

// InviteWith returns a token for a new site or client, and voids an earlier one for that name.
func (d Dir) InviteWith(i Invitation) (t Token, err error) {
	if err := checkName(i.Name); err != nil {
		return t, err
	}
	err = d.withAuthority(func(a *authority) error {
		r, err := a.prepare(&i)
		if err != nil {
			return err
		}
		t = Token{Name: i.Name, Role: i.Role, Via: cmp.Or(i.Via, a.find(a.holder).Address), pin: sha256.Sum256(a.ca.Raw)}
		_, _ = rand.Read(t.secret[:])
		r.TokenKey = t.key()
		a.put(r)
		a.permit(r)
		if len(a.Sites) > maxSites {
			i := slices.IndexFunc(a.Sites, func(r *record) bool { return r.State == revoked })
			if i < 0 {
				return fmt.Errorf("a mesh has at most %d sites and invitations; revoke one", maxSites)
			}
			a.Sites = slices.Delete(a.Sites, i, i+1) // the CRL remembers it
		}
		return a.save()
	})
	return t, err
}

// A refusal is an error that the requester may see.
type refusal string

func (r refusal) Error() string { return string(r) }

const (
	inviteAgain = `; create a new token with "sluice mesh invite"`

	errMalformed    refusal = "the certificate request is malformed"
	errUnknownToken refusal = "the token is not valid: it has been altered, or replaced by a newer one" + inviteAgain
	errUsedToken    refusal = "the token has been used already; if not by you, revoke the site" + inviteAgain
	errExpiredToken refusal = "the token has expired" + inviteAgain
	errRevoked      refusal = "the site has been revoked" + inviteAgain + ", and join in an empty directory"
	errUnknownSite  refusal = "the CA does not know this site's key" + inviteAgain + ", and join in an empty directory"
)

// A decision is the answer to a request that is not refused.
type decision struct {
	current *x509.Certificate // the certificate that is returned again, unless issue is set
	issue   bool
	joining bool // the site or client joins for the first time
	next    bool // the certificate is from the next CA
}

// decide decides on a request, given the record r with the requested name, which may be nil. Its refusals do not reveal to
// unauthenticated requesters which names exist.
func (d Dir) decide(r *record, t trust, q *request) (v decision, err error) {
	sameKey := r != nil && bytes.Equal(r.key(), keyDigest(q.csr.PublicKey))
	switch joining := q.Proof != nil; {
	case joining && (r == nil || len(r.TokenKey) != sha256.Size || !hmac.Equal(q.Proof, proof(r.TokenKey, q.CSR))):
		return v, errUnknownToken
	case !joining && !sameKey:
		return v, errUnknownSite
	case r.State == revoked:
		return v, errRevoked
	case sameKey:
	case r.State == joined:
		return v, errUsedToken
	case time.Now().After(r.Expires):
		return v, errExpiredToken
	}
	// A client gets a certificate from the next CA at once, because only routers verify it, and they already trust that CA.
	// A site also presents its certificate to other parties, so it gets such a certificate only on request.
	v.joining, v.next = !sameKey, t.next != nil && ((q.Next && sameKey) || !validRole(r.Role))
	der := r.Certificate
	issuer := t.ca
	if v.next {
		der = r.NextCertificate
		issuer = t.next
	}
	if der != nil {
		if v.current, err = x509.ParseCertificate(der); err != nil {
			return v, d.damaged(registryFile, err)
		}
	}
	v.issue = untilDue(v.current, issuer) <= 0 // otherwise v.current is returned again, in case a response was lost
	return v, nil
}

// addressFor returns the address that an invited site gets by joining.
func (r *record) addressFor(q *request) Address {
	if r.Role == Interior && !q.Unreachable {
		return q.address
	}
	return r.Address
}

// An index finds the records of a registry.
type index struct {
	trust
	byName    map[string]*record
	byAddress map[Address]*record // of sites that have joined
}

func (a *authority) index() index {
	x := index{a.trust, make(map[string]*record, len(a.Sites)), map[Address]*record{}}
	for _, r := range a.Sites {
		x.byName[r.Name] = r
		if r.State == joined && r.Address.Host != "" {
			x.byAddress[r.Address] = r
		}
	}
	return x
}

// review decides on a request, and changes nothing.
func (d Dir) review(x index, q *request) (decision, error) {
	r := x.byName[q.csr.Subject.CommonName]
	v, err := d.decide(r, x.trust, q)
	if err != nil || !v.joining {
		return v, err
	}
	if err := r.checkApproved(q.csr.DNSNames); err != nil {
		return v, err
	}
	if other := x.byAddress[r.addressFor(q)]; other != nil {
		return v, refusal(fmt.Sprintf("site %q has the address %s already; use --address with another port, or --address none", other.Name, other.Address))
	}
	return v, nil
}

// enroll returns the site's certificate, and whether it is new.
func (a *authority) enroll(q *request) (der []byte, issued bool, err error) {
	v, err := a.dir.review(a.index(), q)
	if err != nil {
		return nil, false, err
	}
	if !v.issue {
		return v.current.Raw, false, nil
	}
	r := a.find(q.csr.Subject.CommonName)
	if v.joining {
		r.Address = r.addressFor(q)
		a.put(r)
	}
	der, err = a.issue(r, q.csr.PublicKey, v.next)
	return der, true, err
}

// issue signs and records a certificate, with the CA's current key or, if next is true, with its next key.
func (a *authority) issue(r *record, key crypto.PublicKey, next bool) ([]byte, error) {
	var previous *x509.Certificate
	if serial, ok := parseSerial(r.serial()); ok {
		previous = &x509.Certificate{SerialNumber: serial}
	}
	ca := a.ca
	signer := a.key
	if next {
		ca = a.next
		signer = a.nextKey
	}
	der, err := x509.CreateCertificate(rand.Reader, siteTemplate(r.Site, nextSerial(previous), time.Duration(a.LifetimeSeconds)*time.Second), ca, key, signer)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	r.State = joined
	if !next {
		r.record(c)
		return der, a.save()
	}
	r.NextCertificate = der
	if r.Certificate == nil {
		r.KeyDigest, r.Expires = keyDigest(key), c.NotAfter.UTC()
	}
	r.addSerial(c)
	return der, a.save()
}
