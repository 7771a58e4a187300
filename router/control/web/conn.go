package web

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

type connKey struct{}

// withConn passes a connection to its requests.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// Conn returns the connection of a request that Serve has read.
func Conn(r *http.Request) net.Conn {
	c, _ := r.Context().Value(connKey{}).(net.Conn)
	return c
}

// HandshakeStart returns when the TLS handshake of the request's connection began, or the zero time if unknown.
func HandshakeStart(r *http.Request) time.Time {
	if t, ok := Conn(r).(*tls.Conn); ok {
		if socket, ok := t.NetConn().(interface{ HandshakeStart() time.Time }); ok {
			return socket.HandshakeStart()
		}
	}
	return time.Time{}
}
