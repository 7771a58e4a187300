package enroll

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"sluice/router/listen"
)

const (
	maxConcurrent = 8 // certificate requests that are processed or relayed at once

	maxSmallResponse  = 64 << 10 // bytes
	maxLargeResponses = 32       // larger responses that are being written at once

	errBusy   refusal = "the router is busy with other certificate requests; try again"
	errNoCA   refusal = "the router that holds the mesh's CA cannot be reached; try again when it runs"
	errBroken refusal = "the certificate request failed within the mesh; see the routers' logs, and try again"
)

// ServerTLS is the profile's configuration for a listener, extended by this package's protocols.
// Every connection that it accepts must be offered to Serve.
func (m *Member) ServerTLS(auth tls.ClientAuthType) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		protocol := ""
		auth := auth
		if slices.Contains(hello.SupportedProtos, protoCRL) {
			protocol = protoCRL
			auth = tls.RequireAndVerifyClientCert
		} else if slices.Contains(hello.SupportedProtos, protoEnroll) {
			protocol = protoEnroll
			auth = tls.NoClientCert
		}
		c, err := m.opts.Profile.Server(auth).GetConfigForClient(hello)
		if err != nil || protocol == "" {
			return c, err
		}
		l, _ := m.current()
		own := c.Certificates[0]
		own.Certificate = [][]byte{own.Certificate[0], l.ca.Raw} // a joining site has only the CA's hash
		c = c.Clone()
		c.Certificates = []tls.Certificate{own}
		c.NextProtos = []string{protocol}
		c.SessionTicketsDisabled = true
		return c, nil
	}}
}

// Serve runs an accepted connection to its end, or returns false if it is for AMQP.
func (m *Member) Serve(ctx context.Context, p listen.Peer) bool {
	switch {
	case p.TLS == nil || p.TLS.NegotiatedProtocol == "":
		return false
	case p.TLS.NegotiatedProtocol == protoCRL:
		_ = m.serveSite(ctx, p, nil) // the other end reports a failure, and reconnects
		return true
	}
	defer closeWith(ctx, p.Conn)()
	response, err := m.serveRequest(ctx, p)
	if err != nil {
		response = m.refuse(p.Conn.RemoteAddr().String(), response, err)
	}
	m.respond(p.Conn, response)
	return true
}

// respond writes a response, and limits how many large responses wait for their readers. Refusals have their own limit, so
// that a revoked site cannot hold up the other sites.
func (m *Member) respond(c net.Conn, response message) {
	if len(response.CRL)+len(response.Document) > maxSmallResponse {
		slots := m.granting
		if response.Refusal != "" {
			slots = m.refusing
		}
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			response = message{Refusal: cmp.Or(response.Refusal, errBusy)}
		}
	}
	_ = write(c, response)
}

// refuse logs why a request has failed, and returns the response, which has only the reason that the requester may see.
func (m *Member) refuse(peer string, partial message, err error) message {
	log := m.opts.Log.Sample(m.opts.Throttle)
	log.Warn().Str("peer", peer).Err(err).Msg("certificate request refused")
	response := message{Refusal: errBroken, Hops: partial.Hops, CRL: partial.CRL}
	errors.As(err, &response.Refusal)
	if m.opts.OnRefusal != nil {
		m.opts.OnRefusal(peer, response.Refusal.Error())
	}
	return response
}

func (m *Member) serveRequest(ctx context.Context, p listen.Peer) (_ message, err error) {
	// Reading a WebSocket answers pings, which blocks if the client does not read.
	_ = p.Conn.SetWriteDeadline(time.Now().Add(requestTimeout))
	q := new(request)
	if err := read(p.Conn, q, maxRequest, requestTimeout); err != nil { // without a slot, which a silent client could hold
		return message{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout-requestTimeout)
	defer cancel()
	select {
	case m.slots <- struct{}{}:
		defer func() { <-m.slots }()
	case <-time.After(requestTimeout):
		return message{}, errBusy
	}
	if q.csr, q.address, err = parseCSR(q.CSR); err != nil {
		return message{}, err
	}
	if q.Guessed {
		q.Guessed, q.Unreachable = false, q.address.Host != hostOf(p.Conn.RemoteAddr())
	}
	if m.isCA() {
		return m.sign(q, p.Conn.RemoteAddr().String())
	}
	return m.relay(ctx, q)
}
