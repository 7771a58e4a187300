package enroll

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"time"
)

// save writes the CRL, which is the commit point, and then the registry. If it is interrupted in between, the next load
// brings the registry up to date.
func (a *authority) save() error {
	if err := a.publish(); err != nil {
		return err
	}
	return a.writeRegistry()
}

func (a *authority) writeRegistry() error {
	data := encodeJSON(a.registry)
	if bytes.Equal(data, a.stored) {
		return nil
	}
	a.stored = data
	return a.dir.replace(registryFile, data)
}

// publish writes a new CRL if the authority's state calls for one. Revocations are never removed.
func (a *authority) publish() error {
	if signed, err := a.signList(); err != nil || !signed {
		return err
	}
	return a.dir.replace(CRLFile, a.crl.encode())
}

func (a *authority) signList() (signed bool, err error) {
	r := roster{Entries: a.entries(), Holder: a.holder, Term: a.term, lineage: a.lineage}
	text, _ := json.Marshal(r)
	revocations := a.revocations()
	if len(revocations) == len(a.crl.RevokedCertificateEntries) && bytes.Equal(text, a.crl.extension(oidRoster)) && a.outbid == 0 {
		return false, nil
	}
	var sites []Site
	for _, e := range r.Entries {
		if validRole(e.Role) {
			sites = append(sites, e.Site)
		}
	}
	legacyText, _ := json.Marshal(sites)
	list := x509.RevocationList{
		Number:     big.NewInt(int64(max(a.crl.number(), a.outbid).next())),
		ThisUpdate: time.Now().Add(-clockSkew), NextUpdate: a.ca.NotAfter, RevokedCertificateEntries: revocations,
	}
	extensions := []pkix.Extension{newExtension(oidSites, legacyText), newExtension(oidRoster, text)}
	if a.next != nil {
		der, err := x509.CreateRevocationList(rand.Reader, &list, a.next, a.nextKey)
		if err != nil {
			return false, err
		}
		extensions = append(extensions, newExtension(oidNextCRL, der))
	}
	list.ExtraExtensions = extensions
	der, err := x509.CreateRevocationList(rand.Reader, &list, a.ca, a.key)
	if err != nil {
		return false, err
	}
	l, err := parseCRL(der, a.ca)
	if err != nil {
		return false, err
	}
	a.use(l)
	return true, nil
}

func newExtension(oid asn1.ObjectIdentifier, content []byte) pkix.Extension {
	value, _ := asn1.Marshal(content)
	return pkix.Extension{Id: oid, Value: value}
}

// use makes l the list that the records are compared with.
func (a *authority) use(l *crl) {
	a.crl = l
	a.outbid = 0
	a.lost = map[string]bool{}
	a.listed = make(map[string]entry, len(l.entries))
	for _, e := range l.entries {
		a.listed[e.Name] = e
	}
}

// entries returns the roster's entries, and stamps the records that have changed.
func (a *authority) entries() (entries []entry) {
	for _, r := range a.Sites {
		earlier, listed := a.listed[r.Name]
		if r.State == invited {
			if listed { // the name stays revoked until the new site joins
				entries = append(entries, earlier)
			}
			continue
		}
		e := r.entry()
		e.Since = earlier.Since
		e.Former = earlier.Former
		switch same := earlier.State == joined && (earlier.Serial == e.Serial || earlier.Serial == ""); {
		case r.revokedNow:
			e.Since = earlier.Since.next()
			r.revokedNow = false
		case e.State == joined && same:
			e.stampSettings(earlier)
			r.Changed = e.Changed
		case e.State == joined:
			e.Since = earlier.Since.next()
		default:
			e.Invitation = earlier.Invitation
		}
		if e.State == joined && e.Address != earlier.Address {
			e.remember(earlier.Address)
		}
		entries = append(entries, e)
	}
	return entries
}

// revocations returns the revocation entries of the current CRL, followed by the new ones.
func (a *authority) revocations() []x509.RevocationListEntry {
	serials := maps.Clone(a.lost)
	for _, r := range a.Sites {
		if r.State == revoked {
			for _, s := range r.Serials {
				serials[s] = true
			}
		}
	}
	list := slices.Clone(a.crl.RevokedCertificateEntries)
	for _, s := range slices.Sorted(maps.Keys(serials)) {
		if serial, ok := parseSerial(s); ok && !a.crl.serials[s] {
			list = append(list, x509.RevocationListEntry{SerialNumber: serial, RevocationTime: time.Now()})
		}
	}
	return list
}
