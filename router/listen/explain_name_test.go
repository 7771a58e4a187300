package listen

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
)

func TestExpiredCertificateIsNamed(t *testing.T) {
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: "billing"}}
	err := ExplainTLS(x509.CertificateInvalidError{Cert: cert, Reason: x509.Expired})
	if !strings.Contains(err.Error(), `"billing"`) || !strings.Contains(err.Error(), "clock") {
		t.Error(err)
	}
}
