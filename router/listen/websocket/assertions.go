package websocket

import "net"

// The driver and the server find these methods by type assertion.
var _ interface {
	CloseWrite() error
	NetConn() net.Conn
} = (*Conn)(nil)
