package links

import "sluice/amqp/transport"

// Package transport and the router find these methods of a link by type assertion.

var _ interface {
	Link
	transport.Receiving
	transport.Initiated
	transport.Detached
	transport.Joining
	transport.Limited
	transport.Relieved
	transport.Waiting
	Info() Info
	SettlesBeforeDrain() bool
} = (*Receiver)(nil)

var _ interface {
	Link
	transport.Initiated
	transport.Detached
	transport.Limited
	transport.Prioritized
	Info() Info
} = (*Sender)(nil)

var _ interface {
	transport.Receiving
	transport.Initiated
	transport.Detached
	Endpoint() *transport.Endpoint
} = (*ControlReceiver)(nil)

var _ interface {
	transport.Initiated
	transport.Detached
	transport.Prioritized
	Endpoint() *transport.Endpoint
} = (*ControlSender)(nil)
