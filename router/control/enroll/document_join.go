package enroll

import (
	"crypto/x509"
	"fmt"
)

// withDocument adds the newest document to the response for a site that joins, so that its router never
// accepts a client without the mesh's policy. Verifiers follow over mutual TLS.
func (m *Member) withDocument(q *request, response message) message {
	if cert, err := x509.ParseCertificate(response.Certificate); err == nil && q.Proof != nil && IsSite(cert) {
		_, response.Document = m.documents.offerDocument()
	}
	return response
}

// firstDocuments returns the content of documentFile for a site that joins, or nil.
func firstDocuments(envelope []byte, l *crl) ([]byte, error) {
	if envelope == nil {
		return nil, nil
	}
	d, err := parseDocument(envelope, l.verify)
	if err != nil {
		return nil, fmt.Errorf("cannot use the mesh's configuration (%w); repeat the command", err)
	}
	return Documents{}.with(d).encode(), nil
}
