package tlsprofile

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/cryptobyte"
	tag "golang.org/x/crypto/cryptobyte/asn1"
)

// Extensions and reason codes of RFC 5280.
const (
	oidDeltaCRL           = "2.5.29.27"
	oidIssuingPoint       = "2.5.29.28"
	oidDistributionPoints = "2.5.29.31"
	oidAuthorityKeyID     = "2.5.29.35"

	reasonCertificateHold = 6
	reasonRemoveFromCRL   = 8
)

// A crl is a certificate revocation list, indexed for handshakes.
type crl struct {
	*x509.RevocationList
	issuer      string // canonical name
	revoked     map[string]bool
	held        map[string]bool // the revoked certificates that are only on hold
	released    map[string]bool // the certificates with the reason removeFromCRL
	scope       crlScope
	delta       bool
	base        *big.Int // the number of the oldest complete CRL that a delta applies to
	unsupported error    // why the list cannot vouch for a certificate
	signatures  sync.Map // a CA's public key → whether it has signed the list; hashing a large list is slow
}

// crlScope is the issuing distribution point extension, which limits what a CRL covers.
type crlScope struct {
	Raw            asn1.RawContent
	Point          pointName      `asn1:"optional,tag:0"`
	OnlyLeaves     bool           `asn1:"optional,tag:1"`
	OnlyCAs        bool           `asn1:"optional,tag:2"`
	OnlyReasons    asn1.BitString `asn1:"optional,tag:3"`
	Indirect       bool           `asn1:"optional,tag:4"`
	OnlyAttributes bool           `asn1:"optional,tag:5"`
}

type pointName struct {
	Full     []asn1.RawValue `asn1:"optional,tag:0"`
	Relative asn1.RawValue   `asn1:"optional,tag:1"`
}

var errNoCRL = errors.New("has no revocation list in PEM or DER form")

// parseCRLs reads any number of CRLs, all in PEM or all in DER.
func parseCRLs(path string, data []byte) (lists []*crl, err error) {
	if _, err := parseCRL(data); err == nil {
		for rest := data; len(bytes.TrimSpace(rest)) > 0; {
			l, err := parseCRL(rest)
			if err != nil {
				return nil, fmt.Errorf("%s has a damaged revocation list at byte %d: %w", path, len(data)-len(rest), err)
			}
			lists = append(lists, l)
			rest = rest[len(l.Raw):]
		}
		return lists, nil
	} else if len(data) > 1 && data[0] == 0x30 && data[1] > 0x80 {
		return nil, fmt.Errorf("%s is DER, but no valid revocation list: %w", path, err)
	}
	blocks, err := parsePEM(path, data)
	if err != nil {
		return nil, err
	}
	for _, b := range blocks {
		if strings.HasSuffix(b.Type, "CRL") { // the file may double as caCertFile
			l, err := parseCRL(b.Bytes)
			if err != nil {
				return nil, fmt.Errorf("%s has a damaged revocation list at line %d: %w", path, b.line, err)
			}
			lists = append(lists, l)
		}
	}
	if lists == nil {
		return nil, fmt.Errorf("%s %w", path, errNoCRL)
	}
	return lists, nil
}

func parseCRL(der []byte) (*crl, error) {
	list, err := parseAnyVersion(der)
	if err != nil {
		return nil, err
	}
	l := &crl{issuer: canonicalName(list.Issuer), revoked: make(map[string]bool, len(list.RevokedCertificateEntries))}
	l.held, l.released = map[string]bool{}, map[string]bool{}
	unknown := func(e pkix.Extension) {
		if e.Critical {
			l.unsupported = fmt.Errorf("it has the unsupported critical extension %s", e.Id)
		}
	}
	for _, entry := range list.RevokedCertificateEntries {
		switch serial := entry.SerialNumber.Text(16); entry.ReasonCode {
		case reasonRemoveFromCRL:
			l.released[serial] = true
		case reasonCertificateHold:
			l.revoked[serial], l.held[serial] = true, true
		default:
			l.revoked[serial] = true
		}
		for _, e := range entry.Extensions {
			unknown(e)
		}
	}
	for _, e := range list.Extensions {
		switch e.Id.String() {
		case oidDeltaCRL:
			l.delta = true
			if _, err := asn1.Unmarshal(e.Value, &l.base); err != nil {
				l.base = nil // it can still revoke, but updates no other list
			}
		case oidIssuingPoint:
			if _, err := asn1.Unmarshal(e.Value, &l.scope); err != nil {
				return nil, errors.New("malformed issuing distribution point")
			}
		case oidAuthorityKeyID:
		default:
			unknown(e)
		}
	}
	if s := &l.scope; s.Indirect || s.OnlyAttributes || s.OnlyReasons.BitLength > 0 || s.Point.Relative.FullBytes != nil {
		l.unsupported = errors.New("it is indirect or has an unsupported scope")
	}
	l.RevocationList = &x509.RevocationList{ // without the entries, which take far more memory than the index
		Raw: list.Raw, RawTBSRevocationList: list.RawTBSRevocationList, Signature: list.Signature, SignatureAlgorithm: list.SignatureAlgorithm,
		Issuer: list.Issuer, AuthorityKeyId: list.AuthorityKeyId, ThisUpdate: list.ThisUpdate, NextUpdate: list.NextUpdate, Number: list.Number,
	}
	return l, nil
}

// parseAnyVersion also parses version 1, which crypto/x509 refuses. It differs only in lacking the
// version field, so one is inserted for parsing, and the signed bytes are restored afterwards.
func parseAnyVersion(der []byte) (*x509.RevocationList, error) {
	input := cryptobyte.String(der)
	var body, signed, fields cryptobyte.String
	ok := input.ReadASN1(&body, tag.SEQUENCE) && body.ReadASN1Element(&signed, tag.SEQUENCE)
	if s := signed; !ok || !s.ReadASN1(&fields, tag.SEQUENCE) || fields.PeekASN1Tag(tag.INTEGER) {
		return x509.ParseRevocationList(der)
	}
	var b cryptobyte.Builder
	b.AddASN1(tag.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1(tag.SEQUENCE, func(b *cryptobyte.Builder) {
			b.AddASN1Int64(1)
			b.AddBytes(fields)
		})
		b.AddBytes(body)
	})
	v2, err := b.Bytes()
	if err != nil {
		return nil, err
	}
	list, err := x509.ParseRevocationList(v2)
	if err == nil {
		list.Raw = der[:len(der)-len(input)]
		list.RawTBSRevocationList = signed
	}
	return list, err
}

// canonicalName ignores string types, case and spacing, as RFC 5280 §7.1 asks.
func canonicalName(n pkix.Name) string {
	var b strings.Builder
	for _, a := range n.Names {
		fmt.Fprintf(&b, "%s=%q", a.Type, strings.Fields(strings.ToLower(fmt.Sprint(a.Value))))
	}
	return b.String()
}

func (l *crl) lists(c *x509.Certificate) bool { return l.revoked[c.SerialNumber.Text(16)] }

// otherKey reports whether the list says that it is from a different key than keyID.
func (l *crl) otherKey(keyID []byte) bool {
	return len(l.AuthorityKeyId) > 0 && len(keyID) > 0 && !bytes.Equal(l.AuthorityKeyId, keyID)
}

func (l *crl) signedBy(ca *x509.Certificate) bool {
	key := string(ca.RawSubjectPublicKeyInfo)
	valid, known := l.signatures.Load(key)
	if !known {
		valid = ca.CheckSignature(l.SignatureAlgorithm, l.RawTBSRevocationList, l.Signature) == nil
		l.signatures.Store(key, valid)
	}
	return valid == true
}

// covers reports whether c is within the list's scope.
func (l *crl) covers(c *x509.Certificate) bool {
	if (l.scope.OnlyLeaves && c.IsCA) || (l.scope.OnlyCAs && !c.IsCA) {
		return false
	}
	if len(l.scope.Point.Full) == 0 {
		return true
	}
	var points []struct {
		Name pointName `asn1:"optional,tag:0"`
	}
	i := slices.IndexFunc(c.Extensions, func(e pkix.Extension) bool { return e.Id.String() == oidDistributionPoints })
	if i < 0 || !parses(asn1.Unmarshal(c.Extensions[i].Value, &points)) {
		return false
	}
	for _, p := range points {
		for _, name := range p.Name.Full {
			if slices.ContainsFunc(l.scope.Point.Full, func(n asn1.RawValue) bool { return bytes.Equal(n.FullBytes, name.FullBytes) }) {
				return true
			}
		}
	}
	return false
}

// supersedes reports whether l is a later, complete edition of old.
func (l *crl) supersedes(old *crl, now time.Time) bool {
	return !l.delta && l.unsupported == nil && l.issuer == old.issuer && bytes.Equal(l.scope.Raw, old.scope.Raw) &&
		l.ThisUpdate.After(old.ThisUpdate) && !l.ThisUpdate.After(now)
}

// updates reports whether l is a delta that has the changes since old, which is from the same CA (RFC 5280 §5.2.4).
func (l *crl) updates(old *crl) bool {
	if l.base == nil || l.Number == nil || old.Number == nil || l.unsupported != nil || !bytes.Equal(l.scope.Raw, old.scope.Raw) {
		return false
	}
	return l.base.Cmp(old.Number) <= 0 && old.Number.Cmp(l.Number) < 0
}

// checkTime returns an error outside the list's validity period.
func (l *crl) checkTime(now time.Time) error {
	switch {
	case now.Before(l.ThisUpdate):
		return fmt.Errorf("the CRL of %s is not valid before %s", l.Issuer, l.ThisUpdate.Format(time.RFC3339))
	case !l.NextUpdate.IsZero() && l.NextUpdate.Before(now):
		return fmt.Errorf("the CRL of %s has been out of date since %s", l.Issuer, l.NextUpdate.Format(time.RFC3339))
	}
	return nil
}
