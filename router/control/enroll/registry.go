package enroll

import (
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"sluice/router/control/files"
)

// registry is the content of registryFile.
type registry struct {
	versioned
	LifetimeSeconds int64     `json:"certificateLifetimeSeconds"`
	Sites           []*record `json:"sites"`
}

type record struct {
	Site
	grants
	TokenKey    []byte   `json:"tokenKey,omitempty"`
	Certificate []byte   `json:"certificate,omitempty"` // the latest
	Serials     []string `json:"serials,omitempty"`     // in hexadecimal: the first, and those that may still be valid
}

// grants are what the CA has approved for a site besides its role.
type grants struct {
	ClientHosts []string `json:"clientHosts,omitempty"`
	Users       bool     `json:"users,omitempty"` // an edge site gets the password verifiers
}

func (g *registry) find(name string) *record {
	if i := slices.IndexFunc(g.Sites, func(r *record) bool { return r.Name == name }); i >= 0 {
		return g.Sites[i]
	}
	return nil
}

// put makes r the last record, and the only one with its name.
func (g *registry) put(r *record) {
	g.Sites = append(slices.DeleteFunc(g.Sites, func(old *record) bool { return old.Name == r.Name }), r)
}

func checkLifetime(seconds int64) error {
	if seconds < int64(minLifetime.Seconds()) || seconds > int64(maxLifetime.Seconds()) {
		return errors.New("the lifetime of certificates must be between 10 seconds and 10 years")
	}
	return nil
}

func (g *registry) validate() error {
	seen := map[string]bool{}
	for i, r := range g.Sites {
		if r == nil || !r.valid() || seen[r.Name] {
			return fmt.Errorf("entry %d of sites is incomplete, invalid or a duplicate", i+1)
		}
		seen[r.Name] = true
	}
	if len(g.Sites) == 0 || g.Sites[0].State != joined || g.Sites[0].Address.Host == "" {
		return errors.New("the first site must have joined, and have an address")
	}
	return checkLifetime(g.LifetimeSeconds)
}

func (r *record) valid() bool {
	for _, s := range r.Serials {
		if n, ok := new(big.Int).SetString(s, 16); !ok || n.Sign() <= 0 || n.Text(16) != s {
			return false
		}
	}
	issued := r.Certificate != nil
	return checkName(r.Name) == nil && validInvitee(r.Role) && issued == (len(r.Serials) > 0) &&
		(r.State == invited && !issued || r.State == joined && issued || r.State == revoked)
}

// An authority is the CA's state, while its directory is locked.
type authority struct {
	registry
	dir Dir
	ca  *x509.Certificate
	key crypto.Signer
	crl *crl
}

// withAuthority calls f under the directory's lock. It first completes a save that was interrupted.
func (d Dir) withAuthority(f func(*authority) error) error {
	if !d.Has(registryFile) {
		sites, err := d.Sites()
		if err != nil {
			return err
		}
		return fmt.Errorf("%s does not hold the mesh's CA; run this command at site %q", d, sites[0].Name)
	}
	unlock, err := files.Lock(string(d))
	if err != nil {
		return err
	}
	defer unlock()
	a, err := d.loadAuthority()
	if err != nil {
		return err
	}
	if err := a.publish(); err != nil {
		return err
	}
	return f(a)
}

func (d Dir) loadAuthority() (a *authority, err error) {
	a = &authority{dir: d, crl: &crl{RevocationList: &x509.RevocationList{Number: new(big.Int)}}}
	if err := d.checkVersion(); err != nil {
		return nil, err
	}
	if a.ca, err = d.readCert(CAFile); err != nil {
		return nil, err
	}
	if a.key, err = d.readKey(caKeyFile); err != nil {
		return nil, err
	}
	if !certifies(a.ca, a.key.Public()) {
		return nil, d.damaged(caKeyFile, errors.New("not the key of "+CAFile))
	}
	if d.Has(CRLFile) || d.Has(CertFile) { // only an unfinished init may lack the CRL
		if a.crl, err = d.readCRL(a.ca); err != nil {
			return nil, err
		}
	}
	if !d.Has(registryFile) {
		return a, nil
	}
	if err := d.readJSON(registryFile, &a.registry); err != nil {
		return nil, err
	}
	if err := a.validate(); err != nil {
		return nil, d.damaged(registryFile, err)
	}
	for _, r := range a.Sites { // a registry from a backup may be older than the CRL
		if r.State == joined && a.crl.serials[r.Serials[0]] {
			r.State = revoked
		}
	}
	return a, nil
}

func (a *authority) save() error {
	if err := a.dir.replace(registryFile, encodeJSON(a.registry)); err != nil {
		return err
	}
	return a.publish()
}

// Sites lists the sites. Only the CA's directory knows invitations and expiry times.
func (d Dir) Sites() (sites []Site, err error) {
	if d.Has(registryFile) {
		a, err := d.loadAuthority()
		if err != nil {
			return nil, err
		}
		for _, r := range a.Sites {
			if r.State == invited && time.Now().After(r.Expires) {
				r.State = expired
			}
			sites = append(sites, r.Site)
		}
		return sites, nil
	}
	_, l, err := d.readTrust()
	if err != nil {
		return nil, err
	}
	return l.sites, nil
}

func (d Dir) readTrust() (ca *x509.Certificate, l *crl, err error) {
	if err := d.checkVersion(); err != nil {
		return nil, nil, err
	}
	if ca, err = d.readCert(CAFile); err == nil {
		l, err = d.readCRL(ca)
	}
	return ca, l, err
}
