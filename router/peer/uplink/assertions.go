package uplink

import "sluice/amqp/transport"

// Packages routes and server find the uplink's connection by type assertion.
var _ interface{ Conn() *transport.Conn } = (*Shared)(nil)
