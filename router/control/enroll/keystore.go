package enroll

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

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
func (d Dir) ExportCA() (bundle, trustStore []byte, err error) {
	_, l, err := d.readTrust()
	if err != nil {
		return nil, nil, err
	}
	trustStore, err = l.trustStore()
	return l.bundle(), trustStore, err
}

// IsExportedCA reports whether data contains only CA certificates of a mesh, in one of the formats that ExportCA returns.
func IsExportedCA(data []byte) bool {
	cas, err := pkcs12.DecodeTrustStore(data, StorePassword)
	for rest := data; err != nil && len(bytes.TrimSpace(rest)) > 0; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return false
		}
		ca, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return false
		}
		cas = append(cas, ca)
	}
	return !slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return !strings.HasPrefix(ca.Subject.CommonName, caNamePrefix) })
}
