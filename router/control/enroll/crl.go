package enroll

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"
)

// The CRL's extensions. The first is derived from a random GUID, below the arc that Microsoft provides for that.
var (
	// oidSites holds the sites as JSON in an OCTET STRING. It is the only extension that a legacy router reads, or a legacy
	// CA writes.
	oidSites = asn1.ObjectIdentifier{1, 2, 840, 113556, 1, 8000, 2554, 47448, 31685, 7217, 19797, 39897, 5827381, 3238898}
	// oidRoster holds a roster as JSON in an OCTET STRING.
	oidRoster = append(slices.Clone(oidSites), 1)
	// oidNextCRL holds a CRL with the same revocations, signed by the next CA, for TLS libraries that want a CRL from each
	// CA.
	oidNextCRL = append(slices.Clone(oidSites), 2)
)

// A State is a site's stage in its life: invited, then joined or expired, and at any time revoked.
type State string

const (
	invited State = "invited"
	expired State = "expired" // an invitation past its time; not stored
	joined  State = "joined"
	revoked State = "revoked"
)

// A Site is a router of the mesh.
type Site struct {
	Name    string    `json:"name"`
	Role    string    `json:"role"`
	State   State     `json:"state"`
	Address Address   `json:"address,omitzero"` // zero if it only connects to others
	Expires time.Time `json:"expires,omitzero"` // of its certificate or invitation; known only at the CA
}

// A roster is the CA's state, apart from its keys, the invitations and the certificates.
type roster struct {
	Entries []entry `json:"entries"` // in the order of joining
	Holder  string  `json:"holder"`
	Term    stamp   `json:"term,omitempty"` // when the CA last moved
	lineage
}

// A crl is the CA's signed statement of which sites and clients belong to the mesh. Comments in this package also call it
// "the list". It is valid for as long as the CA.
type crl struct {
	*x509.RevocationList
	trust
	holder  string // the site with the CA
	term    stamp
	lineage lineage
	legacy  bool    // it has no roster
	entries []entry // of sites and clients
	sites   []Site  // in the order of joining
	serials map[string]bool
	byName  map[string]*entry
	joined  map[string]int // the index in sites of each joined site, by name
}

var errNoSites = errors.New("the CRL does not list the sites")

// parseCRL accepts a list from ca, or from a CA that has succeeded it.
func parseCRL(der []byte, ca *x509.Certificate) (*crl, error) {
	list, err := x509.ParseRevocationList(der)
	if err != nil {
		return nil, err
	}
	l := &crl{RevocationList: list, serials: map[string]bool{}, byName: map[string]*entry{}, joined: map[string]int{}}
	r, malformed := l.readRoster()
	if l.trust, err = r.follow(ca); err != nil || list.CheckSignatureFrom(l.ca) != nil {
		return nil, errors.New("the CRL is not signed by the mesh's CA")
	}
	if malformed != nil {
		return nil, malformed
	}
	l.entries, l.holder, l.term, l.lineage = r.Entries, r.Holder, r.Term, r.lineage
	for _, e := range list.RevokedCertificateEntries {
		l.serials[e.SerialNumber.Text(16)] = true
	}
	for i := range l.entries {
		e := &l.entries[i]
		if err := e.check(); err != nil {
			return nil, err
		}
		l.byName[e.Name] = e
		if !validRole(e.Role) {
			continue
		}
		if e.State == joined {
			l.joined[e.Name] = len(l.sites)
		}
		l.sites = append(l.sites, e.Site)
	}
	if len(l.byName) != len(l.entries) || l.index(l.holder) < 0 {
		return nil, errNoSites
	}
	return l, nil
}

// readRoster returns the roster of the CRL. For a legacy CRL, which has none, it builds one from the sites and from the CRL
// number, which is the time at which the CRL was signed.
func (l *crl) readRoster() (r roster, err error) {
	if l.Number == nil || !l.Number.IsInt64() {
		return r, errNoSites
	}
	if text := l.extension(oidRoster); text != nil {
		if json.Unmarshal(text, &r) != nil {
			return roster{}, errNoSites
		}
		return r, nil
	}
	var sites []Site
	if json.Unmarshal(l.extension(oidSites), &sites) != nil || len(sites) == 0 {
		return r, errNoSites
	}
	l.legacy = true
	r.Holder = sites[0].Name
	for _, s := range sites {
		e := entry{Site: s}
		if s.State == joined {
			e.Since = l.number()
		}
		r.Entries = append(r.Entries, e)
	}
	return r, nil
}

// extension returns the content of an extension's OCTET STRING, or nil.
func (l *crl) extension(oid asn1.ObjectIdentifier) (content []byte) {
	for _, e := range l.Extensions {
		if e.Id.Equal(oid) {
			_, _ = asn1.Unmarshal(e.Value, &content)
		}
	}
	return content
}

func (l *crl) number() stamp { return stamp(l.Number.Int64()) }

// encode returns the content of CRLFile.
func (l *crl) encode() []byte {
	data := encodePEM(pemCRL, l.Raw)
	if der := l.extension(oidNextCRL); der != nil {
		data = append(data, encodePEM(pemCRL, der)...)
	}
	return data
}

// revokes reports whether a certificate is excluded. It may be from any CA.
func (l *crl) revokes(c *x509.Certificate) bool {
	if l.serials[serialOf(c)] {
		return true
	}
	e := l.byName[c.Subject.CommonName]
	if namesIssuer(c, l.retired...) { // connections outlive a rotation, but a signature by a retired key proves nothing
		name, role := Identity(c)
		if role == listenerRole {
			e = l.byName[strings.TrimSuffix(name, listenerName(""))]
		}
		return e == nil || e.State != joined || (e.Role != role && role != listenerRole) || !bytes.Equal(e.Key, keyDigest(c.PublicKey))
	}
	return e != nil && namesIssuer(c, l.ca, l.next) && e.supersedes(c)
}

// newerThan reports whether l is newer than other. It compares the number of retired keys, then the term, and only then the
// CRL number, so a CRL from a retired key or a former holder of the CA never outranks a CRL from their successors.
func (l *crl) newerThan(other *crl) bool {
	return cmp.Or(cmp.Compare(len(l.retired), len(other.retired)), cmp.Compare(l.term, other.term), l.Number.Cmp(other.Number)) > 0
}

// index returns a joined site's position, or -1.
func (l *crl) index(name string) int {
	if i, ok := l.joined[name]; ok {
		return i
	}
	return -1
}

// granted returns the grants of a site that has joined, or the zero value for any other name.
func (l *crl) granted(name string) grants {
	if e := l.byName[name]; e != nil && e.State == joined {
		return e.grants
	}
	return grants{}
}
