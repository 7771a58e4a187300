package enroll

import (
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

// statement keeps a signature for one kind of item from being valid for another, or for a certificate.
func statement(kind string, payload []byte) []byte {
	return slices.Concat([]byte("sluice mesh "+kind+"\x00"), payload)
}

// sign signs an item of some kind with the CA's current key.
func (a *authority) sign(kind string, payload []byte) ([]byte, error) {
	return crypto.SignMessage(a.key, rand.Reader, statement(kind, payload), crypto.SHA256)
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
