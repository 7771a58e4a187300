package relay

import (
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/broker/tether"
)

// routedLink has the methods that transport, admission, tether and the control plane find on both ends of a routed link by
// type assertion.
type routedLink interface {
	links.Link
	transport.Initiated
	transport.Detached
	namesake
	Info() Info
	Wanted() *frames.Attach
	OnBehalfOf() *tether.Client
}

var _ interface {
	routedLink
	transport.Receiving
	transport.Relieved
	transport.Waiting
	SettlesBeforeDrain() bool
} = (*Receiver)(nil)

var _ interface {
	routedLink
	transport.Deferring
	transport.Limited
} = (*Sender)(nil)

var _ interface {
	transport.Receiving
	transport.Initiated
} = (*lookupLink)(nil)

// Package links finds the age of a routed delivery by type assertion (routedDelivery).
var (
	_ interface{ Since() int64 } = (*received)(nil)
	_ interface{ Since() int64 } = (*sent)(nil)
)
