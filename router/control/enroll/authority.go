package enroll

import (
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
	maxSerials = 5 // the first, and more than can be valid at once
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
	case d.Has(KeyFile) && !d.Has(caKeyFile): // of a join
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
	a, err := d.loadAuthority()
	switch {
	case err != nil:
	case a.Sites == nil:
		a.registry = registry{versioned{formatVersion}, seconds, []*record{{Site: Site{Name: name, Role: Interior, Address: at}, grants: grants{ClientHosts: clientHosts}}}}
		err = a.issue(a.Sites[0], key.Public(), nil)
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
		t = Token{Name: i.Name, Role: i.Role, Via: cmp.Or(i.Via, a.Sites[0].Address), pin: sha256.Sum256(a.ca.Raw)}
		_, _ = rand.Read(t.secret[:])
		r.TokenKey = t.key()
		a.put(r)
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

// Revoke excludes a site, or cancels its invitation.
func (d Dir) Revoke(name string) error {
	return d.withAuthority(func(a *authority) error {
		r := a.find(name)
		switch r {
		case nil:
			return fmt.Errorf("there is no site %q; see \"sluice mesh list\"", name)
		case a.Sites[0]:
			return fmt.Errorf("site %q holds the CA and cannot be revoked; to replace the CA, create a new mesh", name)
		}
		r.State, r.Expires = revoked, time.Time{}
		return a.save()
	})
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
	current *x509.Certificate // nil for a site that joins
	issue   bool              // otherwise the site gets its current certificate again
}

// decide judges a request by the record with its name, which may be nil. It tells strangers nothing about which names exist.
func (d Dir) decide(r *record, q *request) (v decision, err error) {
	if r != nil && r.Certificate != nil {
		if v.current, err = x509.ParseCertificate(r.Certificate); err != nil {
			return v, d.damaged(registryFile, err)
		}
	}
	joining, sameKey := q.Proof != nil, v.current != nil && certifies(v.current, q.csr.PublicKey)
	switch {
	case joining && (r == nil || len(r.TokenKey) != sha256.Size || !hmac.Equal(q.Proof, proof(r.TokenKey, q.CSR))):
		return v, errUnknownToken
	case !joining && !sameKey:
		return v, errUnknownSite
	case r.State == revoked:
		return v, errRevoked
	case sameKey && time.Now().Before(renewalTime(v.current)) && !premature(v.current): // the response was lost
		return v, nil
	case sameKey:
	case r.State == joined:
		return v, errUsedToken
	case time.Now().After(r.Expires):
		return v, errExpiredToken
	}
	v.issue = true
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
	byName    map[string]*record
	byAddress map[Address]*record // of sites that have joined
}

func (g *registry) index() index {
	x := index{make(map[string]*record, len(g.Sites)), map[Address]*record{}}
	for _, r := range g.Sites {
		if x.byName[r.Name] = r; r.State == joined && r.Address.Host != "" {
			x.byAddress[r.Address] = r
		}
	}
	return x
}

// review decides on a request, and changes nothing.
func (d Dir) review(x index, q *request) (decision, error) {
	r := x.byName[q.csr.Subject.CommonName]
	v, err := d.decide(r, q)
	if err != nil || v.current != nil {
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
	if v.current == nil {
		r.Address = r.addressFor(q)
		a.put(r)
	}
	err = a.issue(r, q.csr.PublicKey, v.current)
	return r.Certificate, true, err
}

// issue signs and records a certificate.
func (a *authority) issue(r *record, key crypto.PublicKey, previous *x509.Certificate) (err error) {
	c := siteTemplate(r.Site, nextSerial(previous), time.Duration(a.LifetimeSeconds)*time.Second)
	if r.Certificate, err = x509.CreateCertificate(rand.Reader, c, a.ca, key, a.key); err != nil {
		return err
	}
	r.State, r.Expires = joined, c.NotAfter.UTC().Truncate(time.Second)
	if r.Serials = append(r.Serials, c.SerialNumber.Text(16)); len(r.Serials) > maxSerials {
		r.Serials = slices.Delete(r.Serials, 1, 2)
	}
	return a.save()
}
