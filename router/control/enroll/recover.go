package enroll

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// followList updates the registry from the directory's CRL. The registry may be older than the CRL after a process was
// killed, or if it comes from a backup.
func (a *authority) followList() {
	records := a.index().byName
	for _, e := range a.crl.entries {
		switch r := records[e.Name]; {
		case r == nil, r.State == invited:
			a.apply(e)
		case r.serial() == e.Serial && (e.Serial != "" || r.State == e.State):
			own := r.entry()
			own.takeSettings(e) // any other difference is an edit of the file
			r.Address, r.settings = own.Address, own.settings
			if e.State == revoked {
				r.State = revoked
			}
		case !a.isAhead(r, e):
			a.apply(e)
		}
	}
	for _, r := range a.Sites {
		if r.State == joined && a.crl.serials[r.serial()] {
			r.State = revoked
		}
		if r.State == revoked {
			r.Expires = never
		}
	}
}

// isAhead reports whether the record r should be kept although the CRL's entry e has another serial number, or none.
func (a *authority) isAhead(r *record, e entry) bool {
	if r.serial() == "" || a.crl.serials[r.serial()] {
		return r.State == revoked && e.State == revoked && e.Serial == ""
	}
	if e.Serial == "" && (e.State == joined || a.crl.legacy) {
		return true
	}
	c, err := x509.ParseCertificate(r.Certificate)
	return err == nil && issuedAt(c) > e.Since
}

// apply updates the registry to match the entry e. An invitation is kept only if it is later than the revocation of its
// name.
func (a *authority) apply(e entry) {
	r := a.find(e.Name)
	if r == nil && e.State == revoked && len(a.Sites) >= maxSites {
		return
	}
	a.listed[e.Name] = e
	if r != nil && r.State == invited && e.State == revoked && (a.crl.legacy || bytes.Equal(e.Invitation, r.invitation())) {
		a.permit(r)
		return
	}
	if r == nil || (r.State != joined && e.State == joined) || (r.serial() != "" && r.serial() != e.Serial) {
		r = a.replaceRecord(r, e)
	}
	if r.serial() == "" && e.Serial != "" {
		r.Serials = []string{e.Serial}
		r.KeyDigest = e.Key
	}
	r.Role, r.State, r.Address, r.settings = e.Role, e.State, e.Address, e.settings
	if r.State == revoked {
		r.Expires = never
	}
}

// permit records for the next CRL that the invitation r is later than the revocation of its name, if the name was revoked.
func (a *authority) permit(r *record) {
	if e, ok := a.listed[r.Name]; ok {
		e.Invitation = r.invitation()
		a.listed[r.Name] = e
	}
}

// replaceRecord replaces old, which may be nil, by an empty record for a recovered site, and returns that record. It is
// inserted at the site's position in the order of joining.
func (a *authority) replaceRecord(old *record, e entry) *record {
	r := &record{Site: Site{Name: e.Name}, Recovered: true}
	if old != nil {
		if old.State == invited {
			r.TokenKey = old.TokenKey // the site may still wait for the response
		}
		for _, s := range old.Serials {
			a.lost[s] = true
		}
		a.Sites = slices.DeleteFunc(a.Sites, func(other *record) bool { return other == old })
	}
	at := len(a.Sites)
	for e.State == joined && at > 0 && (a.Sites[at-1].State != joined || a.listed[a.Sites[at-1].Name].Since > e.Since) {
		at--
	}
	a.Sites = slices.Insert(a.Sites, at, r)
	return r
}

// absorb merges another CRL from the same key into the authority, so that the next CRL outranks and covers it. It returns
// the entries that have changed. The records must agree with a.crl.
func (a *authority) absorb(other *crl) []entry {
	news, displaced := a.crl.merge(other)
	for _, e := range news {
		a.apply(e)
	}
	for _, s := range displaced {
		a.lost[s] = true
	}
	for s := range other.serials {
		a.lost[s] = true
	}
	a.term = max(a.term, other.term)
	if other.number() >= a.crl.number() && !bytes.Equal(other.Raw, a.crl.Raw) {
		a.outbid = other.number()
	}
	if a.next == nil && other.next != nil { // without that key, the rotation is abandoned
		if key, err := a.dir.keyOf(other.next); err == nil {
			a.lineage = other.lineage
			a.next = other.next
			a.nextKey = key
		}
	}
	return news
}

// succeed makes l the authority's current CRL without signing a new one. l must have been absorbed, and must lack nothing.
// Two copies of one CA would otherwise keep outbidding each other with higher CRL numbers.
func (a *authority) succeed(l *crl) error {
	position := map[string]int{}
	for i, e := range l.entries {
		position[e.Name] = i - len(l.entries) // invitations come last
	}
	slices.SortStableFunc(a.Sites, func(x, y *record) int { return position[x.Name] - position[y.Name] })
	a.use(l)
	return a.dir.replace(CRLFile, l.encode())
}

// unlisted reports whether the CA should learn of a certificate that a peer has presented. That is the case if the CRL that
// listed the site was a legacy CRL, or has been lost at every site.
func (l *crl) unlisted(c *x509.Certificate) bool {
	name, role := Identity(c)
	e := l.byName[name]
	switch {
	case l.legacy || !validRole(role) || !namesIssuer(c, l.ca) || l.serials[serialOf(c)]:
		return false
	case e == nil:
		return l.next == nil // the reason for a rotation may be that the key that signed c has leaked
	case e.supersedes(c):
		return true
	}
	return (e.State == joined && e.Serial == "" && e.Role == role) || (e.State == revoked && l.next == nil)
}

// takeBack records an unlisted certificate, either as that of a joined site or, if the entry for its name supersedes it, as
// revoked. It returns the resulting state, or "" if it has recorded nothing.
func (a *authority) takeBack(c *x509.Certificate) (State, error) {
	if err := c.CheckSignatureFrom(a.ca); err != nil || !a.crl.unlisted(c) {
		return "", err
	}
	name, role := Identity(c)
	e, listed := a.listed[name]
	if listed && e.supersedes(c) {
		a.lost[serialOf(c)], a.lost[c.SerialNumber.Text(16)] = true, true
		return revoked, a.save()
	}
	if e.State != joined {
		e = entry{Site: Site{Name: name, Role: role, State: joined}, Since: max(issuedAt(c), e.Since+1), Former: e.Former}
		e.Changed = unknownSettings
	}
	e.Serial, e.Key = serialOf(c), keyDigest(c.PublicKey)
	a.apply(e)
	a.find(name).record(c)
	return joined, a.save()
}
