package pathfinder

import (
	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/admission"
	"sluice/router/control/edge"
	"sluice/router/control/management"
	"sluice/router/control/network"
)

// A Router is what a trace reads of a running router.
type Router struct {
	Shared       *admission.Router
	Network      *network.Network // nil unless it is an interior router
	Agent        *edge.Agent      // nil unless it is an edge router
	AutoLinkList func() []management.AutoLink
	Connections  []Connection
	// SenderReason returns the attribute waitReason of an incoming link, under the lock of its connection.
	SenderReason func(*driver.Driver, transport.Link, *links.Status) links.WaitReason
}

// A Connection is one with a peer.
type Connection struct {
	ID      uint64
	Driver  *driver.Driver
	Handler *admission.Connection
}
