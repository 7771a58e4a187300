package enroll

import (
	"context"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"time"

	"sluice/router/listen"
)

// ALPN protocol names.
const (
	protoEnroll = "sluice-enroll/1"
	protoCRL    = "sluice-crl/1"
)

const (
	maxRequest      = 2 << 10 // bytes, from an unauthenticated peer
	maxMessage      = 8 << 20 // bytes, from an authenticated site
	requestTimeout  = 5 * time.Second
	responseTimeout = 30 * time.Second
)

type request struct {
	CSR   []byte `json:"csr"`
	Proof []byte `json:"proof,omitempty"` // absent in a renewal
	// WantCRL asks for the CRL with a renewal. A client learns of a new CA that way.
	WantCRL bool `json:"wantCrl,omitempty"`
	// Relays are the sites that have passed the request on.
	Relays []string `json:"relays,omitempty"`
	// Hops counts how often it has been passed on, including into dead ends.
	Hops uint `json:"hops,omitempty"`
	// Guessed says that the CSR's address is just the local end of this connection. The first server sets Unreachable if it
	// sees a different source address, as it does behind NAT.
	Guessed     bool `json:"guessed,omitempty"`
	Unreachable bool `json:"unreachable,omitempty"`
	// Next asks for a certificate from the next CA, during a rotation.
	Next bool `json:"next,omitempty"`

	csr     *x509.CertificateRequest
	address Address
}

// A message is the response to a request.
type message struct {
	Refusal     refusal `json:"refusal,omitempty"`
	Certificate []byte  `json:"certificate,omitempty"`
	CRL         []byte  `json:"crl,omitempty"`
	Document    []byte  `json:"document,omitempty"` // for a site that joins
	Hops        uint    `json:"hops,omitempty"`     // of a refused request
}

func write(c net.Conn, v any) error {
	data, err := json.Marshal(v)
	if err == nil {
		_ = c.SetWriteDeadline(time.Now().Add(responseTimeout))
		_, err = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...))
	}
	return err
}

func read(c net.Conn, v any, limit uint32, timeout time.Duration) error {
	_ = c.SetReadDeadline(time.Now().Add(timeout))
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return err
	}
	if size > limit {
		return fmt.Errorf("a message of %d bytes exceeds the limit of %d", size, limit)
	}
	data, err := io.ReadAll(io.LimitReader(c, int64(size)))
	if err != nil {
		return err
	}
	return json.Unmarshal(data, v)
}

// closeWith closes c when ctx is done or the returned function is called.
func closeWith(ctx context.Context, c net.Conn) func() {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	return func() {
		stop()
		_ = c.Close()
	}
}

// dial connects for one of the protocols. It changes d's TLS configuration.
func dial(ctx context.Context, d listen.Dialer, address, protocol string) (listen.Peer, error) {
	endToEnd(d).NextProtos = []string{protocol}
	p, err := d.Dial(ctx, address)
	if err == nil && p.TLS.NegotiatedProtocol != protocol {
		_ = p.Conn.Close()
		err = fmt.Errorf("%s is not a mesh listener; it needs role: inter-router or edge, or meshClients for a client, and an sslProfile with meshDir", address)
	}
	return p, err
}

// roundTrip sends a request and closes c.
func roundTrip(ctx context.Context, c net.Conn, q *request) (m message, err error) {
	defer closeWith(ctx, c)()
	if err = write(c, q); err == nil {
		err = read(c, &m, maxMessage, responseTimeout)
	}
	switch {
	case err != nil:
		return m, fmt.Errorf("no response to the certificate request: %w", err)
	case m.Refusal != "":
		return m, m.Refusal[:min(len(m.Refusal), maxRequest)]
	}
	return m, nil
}
