package pathfinder

import (
	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/edge"
	"sluice/router/control/management"
	"sluice/router/control/network"
	"sluice/router/peer/admission"
)

// A Router holds the parts of a running router that a trace reads.
type Router struct {
	Shared       *admission.Router
	Network      *network.Network // nil unless it is an interior router
	Agent        *edge.Agent      // nil unless it is an edge router
	AutoLinkList func() []management.AutoLink
	Connections  []Connection
	// SenderReason returns the management attribute waitReason of an incoming link. It is called under the lock of the
	// link's connection.
	SenderReason func(*driver.Driver, transport.Link, *links.Status) links.WaitReason
}

// A Connection is a connection to a client, a broker or another router.
type Connection struct {
	ID      uint64
	Driver  *driver.Driver
	Handler *admission.Connection
}
