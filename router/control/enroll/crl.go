package enroll

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"errors"
	"math/big"
	"slices"
	"time"
)

// oidSites names the CRL extension with the sites, as JSON in an OCTET STRING. It is derived from a
// random GUID, below the arc that Microsoft provides for that.
var oidSites = asn1.ObjectIdentifier{1, 2, 840, 113556, 1, 8000, 2554, 47448, 31685, 7217, 19797, 39897, 5827381, 3238898}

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
	Expires time.Time `json:"expires,omitzero"` // its certificate or invitation; known only at the CA
}

// A crl is the CA's signed statement of who belongs to the mesh. It is valid for as long as the CA.
type crl struct {
	*x509.RevocationList
	trust
	holder  string // the site with the CA
	sites   []Site // in the order of joining; the first holds the CA
	serials map[string]bool
	joined  map[string]int // positions in sites
}

func parseCRL(der []byte, ca *x509.Certificate) (*crl, error) {
	list, err := x509.ParseRevocationList(der)
	if err != nil {
		return nil, err
	}
	if list.CheckSignatureFrom(ca) != nil {
		return nil, errors.New("the CRL is not signed by the mesh's CA")
	}
	l := &crl{RevocationList: list, trust: trust{ca: ca}, serials: map[string]bool{}, joined: map[string]int{}}
	for _, e := range list.RevokedCertificateEntries {
		l.serials[e.SerialNumber.Text(16)] = true
	}
	var text []byte
	if _, err := asn1.Unmarshal(l.extension(), &text); err != nil || json.Unmarshal(text, &l.sites) != nil || len(l.sites) == 0 || l.Number == nil {
		return nil, errors.New("the CRL does not list the sites")
	}
	l.holder = l.sites[0].Name
	for i, s := range l.sites {
		if err := checkName(s.Name); err != nil {
			return nil, err
		}
		if s.State == joined {
			l.joined[s.Name] = i
		}
	}
	return l, nil
}

// granted returns what the CA has approved for a site that has joined.
func (l *crl) granted(string) grants { return grants{} }

func (l *crl) extension() []byte {
	for _, e := range l.Extensions {
		if e.Id.Equal(oidSites) {
			return e.Value
		}
	}
	return nil
}

func (l *crl) revokes(c *x509.Certificate) bool {
	return l.serials[firstSerial(c.SerialNumber).Text(16)]
}

func (l *crl) newerThan(other *crl) bool { return l.Number.Cmp(other.Number) > 0 }

// missing returns the entries of other that l lacks.
func (l *crl) missing(other *crl) (entries []x509.RevocationListEntry) {
	for _, e := range other.RevokedCertificateEntries {
		if !l.serials[e.SerialNumber.Text(16)] {
			entries = append(entries, e)
		}
	}
	return entries
}

// index returns a joined site's position, or -1.
func (l *crl) index(name string) int {
	if i, ok := l.joined[name]; ok {
		return i
	}
	return -1
}

// publish writes a new CRL if the registry or extra entries call for one. Entries are never removed.
func (a *authority) publish(extra ...x509.RevocationListEntry) error {
	now := time.Now()
	entries := slices.Concat(a.crl.RevokedCertificateEntries, extra)
	var sites []Site
	for _, r := range a.Sites {
		if r.Certificate == nil {
			continue
		}
		sites = append(sites, Site{Name: r.Name, Role: r.Role, State: r.State, Address: r.Address})
		for _, s := range r.Serials {
			if r.State == revoked && !a.crl.serials[s] {
				serial, _ := new(big.Int).SetString(s, 16) // checked by validate
				entries = append(entries, x509.RevocationListEntry{SerialNumber: serial, RevocationTime: now})
			}
		}
	}
	text, _ := json.Marshal(sites)
	extension, _ := asn1.Marshal(text)
	if len(entries) == len(a.crl.RevokedCertificateEntries) && bytes.Equal(extension, a.crl.extension()) {
		return nil
	}
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number:     big.NewInt(max(a.crl.Number.Int64()+1, now.UnixMilli())), // grows even after a restore from backup
		ThisUpdate: now.Add(-clockSkew), NextUpdate: a.ca.NotAfter,
		RevokedCertificateEntries: entries, ExtraExtensions: []pkix.Extension{{Id: oidSites, Value: extension}},
	}, a.ca, a.key)
	if err != nil {
		return err
	}
	if a.crl, err = parseCRL(der, a.ca); err != nil {
		return err
	}
	return a.dir.replace(CRLFile, encodePEM(pemCRL, der))
}
