package driver

import (
	"net"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
)

// Package transport finds these methods of a connection's owner by type assertion, as do edges, tether and reattach.
var _ interface {
	transport.Locker
	Close(*amqp.Error)
	HangUp(*amqp.Error)
	LastRead() time.Time
} = (*Driver)(nil)

// The layers above a socket, such as WebSocket, find these methods by type assertion.
var _ interface {
	CloseWrite() error
	NetConn() net.Conn
	ControlBacklog() (n int, queued bool)
} = (*socket)(nil)
