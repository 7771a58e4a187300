package web

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

type handshakeKey struct{}

// withHandshakeStart passes the time that the listener recorded for a TLS connection to its requests.
func withHandshakeStart(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		if socket, ok := t.NetConn().(interface{ HandshakeStart() time.Time }); ok {
			return context.WithValue(ctx, handshakeKey{}, socket.HandshakeStart())
		}
	}
	return ctx
}

// HandshakeStart returns when the TLS handshake of the request's connection began, or the zero time if unknown.
func HandshakeStart(r *http.Request) time.Time {
	start, _ := r.Context().Value(handshakeKey{}).(time.Time)
	return start
}
