package listen

import (
	"net"
	"syscall"
	"time"
)

// The driver and the server find these methods of a wrapped connection by type assertion.

var _ interface {
	CloseWrite() error
	NetConn() net.Conn
	syscall.Conn
} = (*forwarded)(nil)

var _ interface {
	CloseWrite() error
	NetConn() net.Conn
	HandshakeStart() time.Time // for package web
} = (*recordConn)(nil)

var _ resolver = System{}
