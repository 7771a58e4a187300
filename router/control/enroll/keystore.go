package enroll

import (
	"crypto"
	"crypto/x509"

	"software.sslmate.com/src/go-pkcs12"
)

// StorePassword is the password of the PKCS #12 files. Java insists on one; what protects the key is the file's mode.
const StorePassword = "changeit"

func keyStore(key crypto.Signer, cert *x509.Certificate) ([]byte, error) {
	return pkcs12.Modern2023.Encode(key, cert, nil, StorePassword)
}

func (t trust) trustStore() ([]byte, error) {
	cas := []*x509.Certificate{t.ca}
	if t.next != nil {
		cas = append(cas, t.next)
	}
	return pkcs12.Modern2023.EncodeTrustStore(cas, StorePassword)
}

// ExportCA returns the CA certificates that clients must trust, as PEM and as a PKCS #12 trust store. d is a site's directory.
func (d Dir) ExportCA() (pem, trustStore []byte, err error) {
	_, l, err := d.readTrust()
	if err != nil {
		return nil, nil, err
	}
	trustStore, err = l.trustStore()
	return l.bundle(), trustStore, err
}
