package enroll

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"math/big"
	"slices"
	"time"
)

// maxFormer bounds the addresses that are remembered for a site.
const maxFormer = 8

// An entry is the CRL's record of a site or client. It holds enough for a restored CA to renew and revoke the certificate.
type entry struct {
	Site // without Expires
	settings
	Serial string `json:"serial,omitempty"` // its first serial number; unknown for a site from a legacy list until it connects
	Key    []byte `json:"key,omitempty"`    // the digest of its public key; known if Serial is
	// Since is when it joined, or when its name was revoked. It orders the sites that have had this name.
	Since  stamp     `json:"since,omitempty"`
	Former []Address `json:"former,omitempty"` // addresses under this name, the first and the latest ones
	// Invitation identifies the only token with which a revoked name can join again. A backup may hold earlier tokens.
	Invitation []byte `json:"invitation,omitempty"`
}

// settings are the part of an entry that "sluice mesh update" changes, besides the address.
type settings struct {
	grants
	Changed changes `json:"changed,omitzero"`
}

// grants are the permissions that the CA has approved for a site besides its role.
type grants struct {
	ClientHosts []string `json:"clientHosts,omitempty"`
	Users       bool     `json:"users,omitempty"` // an edge site gets the password verifiers
}

// changes are the times of the last change of each setting since the site joined.
type changes struct {
	Address     stamp `json:"address,omitempty"`
	ClientHosts stamp `json:"clientHosts,omitempty"`
	Users       stamp `json:"users,omitempty"`
}

// unknownSettings marks the settings of a site that has been recovered from its certificate. The settings in any CRL replace
// them.
var unknownSettings = changes{-1, -1, -1}

// A stamp is a time by the CA's clock, in milliseconds. Unlike a counter, it still grows after a restore from a backup.
type stamp int64

// next returns the present time, or s+1 if that is later, as it is when the clock was ahead.
func (s stamp) next() stamp { return max(s+1, stamp(time.Now().UnixMilli())) }

// issuedAt returns the time at which c was issued, rounded down to a second.
func issuedAt(c *x509.Certificate) stamp { return stamp(c.NotBefore.Add(clockSkew).UnixMilli()) }

func serialOf(c *x509.Certificate) string { return firstSerial(c.SerialNumber).Text(16) }

func parseSerial(s string) (*big.Int, bool) {
	n, ok := new(big.Int).SetString(s, 16)
	return n, ok && n.Sign() > 0 && n.Text(16) == s
}

func keyDigest(key crypto.PublicKey) []byte {
	der, _ := x509.MarshalPKIXPublicKey(key) // a key of an unknown kind matches no site's
	sum := sha256.Sum256(der)
	return sum[:]
}

func (e *entry) check() error {
	if _, ok := parseSerial(e.Serial); (!ok && e.Serial != "") || (e.State != joined && e.State != revoked) {
		return errors.New("the CRL has an invalid entry")
	}
	return checkName(e.Name)
}

// supersedes reports whether c, which has the entry's name, belongs to an earlier site of that name or to one that was
// revoked by name. That holds also if the CA has lost the certificate's serial number.
func (e *entry) supersedes(c *x509.Certificate) bool {
	other := e.State == revoked || (e.Serial != "" && e.Serial != serialOf(c))
	return other && issuedAt(c)+stamp(time.Second.Milliseconds()) <= e.Since
}

// takeSettings copies each setting that has changed more recently in other, and reports whether it has copied any.
func (e *entry) takeSettings(other entry) (taken bool) {
	if other.Changed.Address > e.Changed.Address {
		e.remember(append(slices.Clone(other.Former), e.Address)...)
		e.Address, e.Changed.Address, taken = other.Address, other.Changed.Address, true
	}
	if other.Changed.ClientHosts > e.Changed.ClientHosts {
		e.ClientHosts, e.Changed.ClientHosts, taken = other.ClientHosts, other.Changed.ClientHosts, true
	}
	if other.Changed.Users > e.Changed.Users {
		e.Users, e.Changed.Users, taken = other.Users, other.Changed.Users, true
	}
	return taken
}

// stampSettings records the time of change for each setting that differs from the earlier entry.
func (e *entry) stampSettings(earlier entry) {
	if e.Address != earlier.Address {
		e.Changed.Address = max(e.Changed.Address, earlier.Changed.Address.next())
	}
	if !slices.Equal(e.ClientHosts, earlier.ClientHosts) {
		e.Changed.ClientHosts = max(e.Changed.ClientHosts, earlier.Changed.ClientHosts.next())
	}
	if e.Users != earlier.Users {
		e.Changed.Users = max(e.Changed.Users, earlier.Changed.Users.next())
	}
}

// remember adds former addresses. The first is kept for good, because generated connectors name it.
func (e *entry) remember(addresses ...Address) {
	for _, a := range addresses {
		if a.Host != "" && !slices.Contains(e.Former, a) {
			e.Former = append(slices.Clone(e.Former), a)
		}
		if len(e.Former) > maxFormer {
			e.Former = slices.Delete(e.Former, 1, 2)
		}
	}
}
