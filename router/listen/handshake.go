package listen

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
)

// ExplainTLS says why the TLS handshake of a connector or of another client of this process has failed, and names the attributes
// that help.
func ExplainTLS(err error) error {
	return explainTLS(err, "sslProfile", "set host to a name that it has, or verifyHostname: no")
}

func explainTunnelTLS(err error) error {
	return fmt.Errorf("inside the WebSocket, %w", explainTLS(err, "tunnelSslProfile", "set tunnelHostname to a name that it has"))
}

func explainTLS(err error, profileAttr, nameRemedy string) error {
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	plain := func(err error) string { return strings.TrimPrefix(err.Error(), "x509: ") }
	switch {
	case errors.As(err, &authority):
		return errors.New("the peer's certificate is signed by an unknown authority; to trust that authority, add its certificate to caCertFile of the " + profileAttr)
	case errors.As(err, &name):
		return fmt.Errorf("the peer's certificate is for another host (%s); %s", plain(name), nameRemedy)
	case errors.As(err, &invalid) && invalid.Cert != nil && invalid.Reason == x509.Expired:
		return fmt.Errorf("the peer's %s (common name %.64q); check this machine's clock, or replace that certificate",
			plain(invalid), invalid.Cert.Subject.CommonName)
	case errors.As(err, &invalid) && invalid.Cert != nil:
		return fmt.Errorf("the peer's %s (common name %.64q)", plain(invalid), invalid.Cert.Subject.CommonName)
	case errors.As(err, &invalid):
		return fmt.Errorf("the peer's %s", plain(invalid))
	case errors.As(err, &record):
		return errors.New("the peer does not speak TLS; set port to its port for TLS, or remove " + profileAttr)
	}
	if _, alert, refused := strings.Cut(err.Error(), "remote error: tls: "); refused {
		return fmt.Errorf("the peer refused the TLS handshake (%s)", alert)
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return errors.New("the peer did not finish the TLS handshake in time")
	}
	return fmt.Errorf("the TLS handshake failed: %w", err)
}
