package enroll

import (
	"crypto/x509"
	"time"
)

// A Listing is a line of "sluice mesh list": a site or a client.
type Listing struct {
	Site
	HoldsCA     bool     `json:"holdsCA,omitempty"`
	ClientHosts []string `json:"clientHosts,omitempty"`
	Users       bool     `json:"users,omitempty"`
	// OldCertificate says that it has no certificate from the CA's newest key. It is known only at the CA.
	OldCertificate bool `json:"oldCertificate,omitempty"`
}

// Sites lists the sites. Only the CA's directory knows invitations and expiry times.
func (d Dir) Sites() (sites []Site, err error) {
	all, _, err := d.List()
	for _, s := range all {
		if validRole(s.Role) {
			sites = append(sites, s.Site)
		}
	}
	return sites, err
}

// List is Sites with clients and details. It also reports whether the CA's key is being rotated.
func (d Dir) List() (all []Listing, rotating bool, err error) {
	_, l, err := d.readTrust()
	if err != nil {
		return nil, false, err
	}
	if own, _ := d.siteName(); own != l.holder || !d.Has(registryFile) {
		for _, e := range l.entries {
			all = append(all, Listing{Site: e.Site, HoldsCA: e.Name == l.holder, ClientHosts: e.ClientHosts, Users: e.Users})
		}
		return all, l.next != nil, nil
	}
	a, err := d.loadAuthority(l)
	if err != nil {
		return nil, false, err
	}
	for _, r := range a.Sites {
		if r.State == invited && time.Now().After(r.Expires) {
			r.State = expired
		}
		all = append(all, Listing{Site: r.listed(), HoldsCA: r.Name == l.holder, ClientHosts: r.ClientHosts, Users: r.Users, OldCertificate: a.hasOldCertificate(r)})
	}
	return all, a.next != nil, nil
}

func (a *authority) hasOldCertificate(r *record) bool {
	if r.State != joined || a.next != nil {
		return r.State == joined && r.NextCertificate == nil
	}
	c, err := x509.ParseCertificate(r.Certificate)
	return err == nil && namesIssuer(c, a.retired...)
}
