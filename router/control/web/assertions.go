package web

import "net"

// The layers above a connection find its socket by type assertion.
var _ interface{ NetConn() net.Conn } = (*notAMQP)(nil)
