package enroll

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"slices"
)

// trust is the CA certificates that a site or client trusts now, as the signed list states them.
type trust struct {
	ca      *x509.Certificate   // signs the list, other items and the certificates that routers present
	next    *x509.Certificate   // during a rotation, the CA that replaces ca at its end
	retired []*x509.Certificate // oldest first; not trusted
}

var errSignature = errors.New("it is not signed by the mesh's CA")

// statement returns the bytes that are signed for an item. Their prefix keeps a signature for one kind of item from being
// valid for another kind, or for a certificate.
func statement(kind string, payload []byte) []byte {
	return slices.Concat([]byte("sluice mesh "+kind+"\x00"), payload)
}

// sign signs an item of some kind with the CA's current key.
func (a *authority) sign(kind string, payload []byte) ([]byte, error) {
	return signWith(a.key, kind, payload)
}

func signWith(key crypto.Signer, kind string, payload []byte) ([]byte, error) {
	return crypto.SignMessage(key, rand.Reader, statement(kind, payload), crypto.SHA256)
}

// verify checks the signature of an item that another machine has sent.
func (t trust) verify(kind string, payload, signature []byte) error {
	return signedByAny(kind, payload, signature, t.ca)
}

// verifyStored also accepts retired keys. It is for the site's own files, which may be older than a rotation.
func (t trust) verifyStored(kind string, payload, signature []byte) error {
	return signedByAny(kind, payload, signature, append(slices.Clone(t.retired), t.ca)...)
}

func signedByAny(kind string, payload, signature []byte, cas ...*x509.Certificate) error {
	for _, ca := range cas {
		if ca.CheckSignature(x509.ECDSAWithSHA256, statement(kind, payload), signature) == nil {
			return nil
		}
	}
	return errSignature
}

// issuer returns the trusted CA that has signed a certificate. If none has, verification with the result fails.
func (t trust) issuer(der []byte) *x509.Certificate {
	if c, err := x509.ParseCertificate(der); err == nil && t.next != nil && c.CheckSignatureFrom(t.next) == nil {
		return t.next
	}
	return t.ca
}

// bundle returns the content of CAFile. Its first certificate is the one to verify a later list with.
func (t trust) bundle() []byte {
	data := encodePEM(pemCert, t.ca.Raw)
	if t.next != nil {
		data = append(data, encodePEM(pemCert, t.next.Raw)...)
	}
	return data
}

// namesIssuer reports whether c claims to be from one of the CAs, each of which has its own name. It checks no signature.
func namesIssuer(c *x509.Certificate, cas ...*x509.Certificate) bool {
	return slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return ca != nil && bytes.Equal(c.RawIssuer, ca.RawSubject) })
}

// A lineage lists every CA that a mesh has had, oldest first. It is empty until the first rotation. With it, a site or
// client that trusts one of these CAs can verify a CRL from a later CA. Cross-certificates would not work, because no CA may
// have another CA below it.
type lineage struct {
	CAs      []successor `json:"cas,omitempty"`
	Rotating bool        `json:"rotating,omitempty"` // the last CA has not taken over yet
}

type successor struct {
	Certificate []byte `json:"certificate"`
	Signature   []byte `json:"signature,omitempty"` // by the CA before it
}

const kindSuccessor = "successor"

// follow returns the CAs to trust, for a site or client that has trusted ca so far. It never leads back to an earlier CA.
func (g lineage) follow(ca *x509.Certificate) (t trust, err error) {
	if len(g.CAs) == 0 {
		return trust{ca: ca}, nil
	}
	var cas []*x509.Certificate
	known := -1
	for i, s := range g.CAs {
		if known >= 0 && signedByAny(kindSuccessor, s.Certificate, s.Signature, cas[i-1]) != nil {
			return t, errSignature
		}
		c, err := x509.ParseCertificate(s.Certificate)
		if err != nil {
			return t, err
		}
		cas = append(cas, c)
		if known < 0 && c.Equal(ca) {
			known = i
		}
	}
	current := len(cas) - 1
	if g.Rotating {
		t.next = cas[current]
		current = current - 1
	}
	if known < 0 || known > current {
		return trust{}, errSignature
	}
	t.ca = cas[current]
	t.retired = cas[:current:current]
	return t, nil
}
