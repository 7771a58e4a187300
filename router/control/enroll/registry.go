package enroll

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"sluice/router/control/files"
)

// registry is the content of registryFile. A legacy CA refuses JSON keys that it does not know, so each key that was added
// later is written only when it is needed.
type registry struct {
	versioned
	LifetimeSeconds int64     `json:"certificateLifetimeSeconds"`
	Sites           []*record `json:"sites"`
}

type record struct {
	Site
	settings
	TokenKey        []byte   `json:"tokenKey,omitempty"`
	Certificate     []byte   `json:"certificate,omitempty"`     // the latest
	NextCertificate []byte   `json:"nextCertificate,omitempty"` // from the next CA, during a rotation
	Serials         []string `json:"serials,omitempty"`         // in hexadecimal: the first, and those that may still be valid
	KeyDigest       []byte   `json:"keyDigest,omitempty"`       // set only if Certificate is missing
	Recovered       bool     `json:"recovered,omitempty"`       // recovered from a CRL, so it has no Certificate yet

	revokedNow bool // the name has been revoked, and that is not published yet
}

// never is the Expires of a record that has nothing to expire.
var never time.Time

// serial returns the first serial number, or "".
func (r *record) serial() string {
	if len(r.Serials) == 0 {
		return ""
	}
	return r.Serials[0]
}

// key returns the digest of the site's key, or nil.
func (r *record) key() []byte {
	if c, err := x509.ParseCertificate(r.Certificate); err == nil {
		return keyDigest(c.PublicKey)
	}
	return r.KeyDigest
}

// invitation identifies the record's token, and reveals nothing of it.
func (r *record) invitation() []byte {
	sum := sha256.Sum256(r.TokenKey)
	return sum[:]
}

func (r *record) entry() entry {
	return entry{Site: Site{Name: r.Name, Role: r.Role, State: r.State, Address: r.Address}, settings: r.settings, Serial: r.serial(), Key: r.key()}
}

// listed returns the site with the expiry of the certificate in use. A client uses one from the next CA at once.
func (r *record) listed() Site {
	s := r.Site
	if r.Role == Client && r.State == joined && r.NextCertificate != nil {
		if c, err := x509.ParseCertificate(r.NextCertificate); err == nil {
			s.Expires = c.NotAfter.UTC()
		}
	}
	return s
}

// record makes c the site's latest certificate.
func (r *record) record(c *x509.Certificate) {
	r.Certificate, r.KeyDigest, r.Recovered, r.Expires = c.Raw, nil, false, c.NotAfter.UTC().Truncate(time.Second)
	r.addSerial(c)
}

func (r *record) addSerial(c *x509.Certificate) {
	if s := c.SerialNumber.Text(16); !slices.Contains(r.Serials, s) {
		r.Serials = append(r.Serials, s)
	}
	if len(r.Serials) > maxSerials {
		r.Serials = slices.Delete(r.Serials, 1, 2)
	}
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
	if len(g.Sites) == 0 {
		return errors.New("it has no sites")
	}
	return checkLifetime(g.LifetimeSeconds)
}

func (r *record) valid() bool {
	for _, s := range r.Serials {
		if _, ok := parseSerial(s); !ok {
			return false
		}
	}
	issued := r.Certificate != nil || r.KeyDigest != nil
	return checkName(r.Name) == nil && validInvitee(r.Role) && issued == (len(r.Serials) > 0) &&
		((r.State == invited && !issued) || (r.State == joined && (issued || r.Recovered)) || r.State == revoked)
}

// An authority is the CA's state, while its directory is locked. Changes of it take effect with save.
type authority struct {
	registry
	trust
	dir          Dir
	key, nextKey crypto.Signer // of ca and next
	holder       string
	term         stamp
	lineage      lineage

	crl    *crl             // the latest CRL
	stored []byte           // the registry as it was read or written
	listed map[string]entry // the CRL entry for each name, which supplements its record
	lost   map[string]bool  // serial numbers to revoke that no record has
	outbid stamp            // the number of another list, which the next one must exceed
}

// withAuthority calls f under the directory's lock. It first completes what a kill has interrupted.
func (d Dir) withAuthority(f func(*authority) error) error {
	if err := d.checkVersion(); err != nil {
		return err
	}
	unlock, err := files.Lock(string(d))
	if err != nil {
		return err
	}
	defer unlock()
	_, l, err := d.readTrust()
	if err != nil {
		return err
	}
	own, err := d.siteName()
	if err != nil {
		return err
	}
	if err := d.settleCA(l, own); err != nil {
		return err
	}
	if l.holder != own || !d.Has(registryFile) {
		return d.notHolder(l, own)
	}
	a, err := d.loadAuthority(l)
	if err != nil {
		return err
	}
	if err := a.save(); err != nil {
		return err
	}
	if err := a.settleKeys(); err != nil {
		return err
	}
	return f(a)
}

func (d Dir) siteName() (string, error) {
	c, err := d.readCert(CertFile)
	if err != nil {
		return "", err
	}
	return c.Subject.CommonName, nil
}

func (d Dir) notHolder(l *crl, own string) error {
	if l.holder == own {
		return fmt.Errorf("%s lacks the files of the mesh's CA; if no other site has it (see \"sluice mesh list\" there), use \"sluice mesh restore\"", d)
	}
	return fmt.Errorf("%s does not hold the mesh's CA; run this command at site %q, or see \"sluice mesh restore --help\" if that is lost", d, l.holder)
}

// noList returns an empty CRL, which stands in until the first CRL is signed.
func noList(ca *x509.Certificate, holder string) *crl {
	return &crl{RevocationList: &x509.RevocationList{Number: new(big.Int)}, trust: trust{ca: ca}, holder: holder}
}

// loadAuthority reads the keys and the registry that go with a list. It writes nothing.
func (d Dir) loadAuthority(l *crl) (a *authority, err error) {
	a = &authority{dir: d, trust: l.trust, holder: l.holder, term: l.term, lineage: l.lineage}
	if a.key, err = d.keyOf(l.ca); err != nil {
		return nil, err
	}
	if l.next != nil {
		if a.nextKey, err = d.keyOf(l.next); errors.Is(err, errOtherKey) { // the backup is older than the rotation, which has to start again
			a.next, a.lineage = nil, lineage{CAs: l.lineage.CAs[:len(l.lineage.CAs)-1]}
		} else if err != nil {
			return nil, err
		}
	}
	a.use(l)
	if !d.Has(registryFile) {
		return a, nil
	}
	if err := d.readJSON(registryFile, &a.registry); err != nil {
		return nil, err
	}
	if err := a.validate(); err != nil {
		return nil, d.damaged(registryFile, err)
	}
	a.stored = encodeJSON(a.registry)
	a.followList()
	a.promoteCertificates()
	if r := a.find(a.holder); r == nil || r.State != joined || r.Address.Host == "" {
		return nil, d.damaged(registryFile, fmt.Errorf("site %q holds the CA, so it must have joined, and have an address", a.holder))
	}
	return a, nil
}

var errOtherKey = errors.New("not the key of the mesh's CA; restore it from a backup of this mesh, made since its last rotation began")

// keyOf returns the private key of a CA. It tries nextKeyFile first, because the end of a rotation is published before that
// key moves to caKeyFile.
func (d Dir) keyOf(ca *x509.Certificate) (crypto.Signer, error) {
	if key, err := d.readKey(nextKeyFile); (err != nil && d.Has(nextKeyFile)) || (err == nil && certifies(ca, key.Public())) {
		return key, err
	}
	key, err := d.readKey(caKeyFile)
	if err == nil && !certifies(ca, key.Public()) {
		return nil, fmt.Errorf("%s is %w", d.Path(caKeyFile), errOtherKey)
	}
	return key, err
}

// readTrust returns the list, and the CA that has signed it. CAFile is written after the list, and may still be older.
func (d Dir) readTrust() (ca *x509.Certificate, l *crl, err error) {
	if err := d.checkVersion(); err != nil {
		return nil, nil, err
	}
	if d.Has(clientFile) {
		return nil, nil, fmt.Errorf("%s is the directory of a client, where only \"sluice mesh renew\" applies; use that of a site", d)
	}
	if ca, err = d.readCert(CAFile); err != nil {
		return nil, nil, err
	}
	if l, err = d.readCRL(ca); err != nil {
		return nil, nil, err
	}
	return l.ca, l, nil
}
