package qd

import (
	"slices"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/wire"
)

// Dispatch returns what is special about the other end of a connection if it is a router of
// Qpid Dispatch, as it says in its open; otherwise nil. The credit of such a router stands: if it
// has taken on more messages for a routed link than there is credit for, it does not go on when
// there is more.
func Dispatch(c *transport.Conn, peer *frames.Open) *links.Dispatch {
	if !transport.QuirksOf(peer).Dispatch {
		return nil
	}
	d := links.NewDispatch(c.Config().SessionBytes)
	c.CreditStands, c.MaxOverflow = true, d.Overflow()
	return d
}

// Cost is what the connection costs in the eyes of the peer: 1 unless it says so
// as an int.
func Cost(peer *frames.Open) int {
	if v, ok := encoding.Lookup(peer.Properties, string(PropCost)); ok {
		if cost, err := v.Int(); err == nil {
			return int(cost)
		}
	}
	return 1
}

// OtherRole tells that the peer is a sluice router whose connector has a role for clients
// and brokers.
func OtherRole(peer *frames.Open) bool {
	return transport.QuirksOf(peer).Sluice && !slices.Contains(peer.OfferedCapabilities, CapStreaming)
}

// Instance is which of its lives an edge router is in; 0 if it does not say.
func Instance(peer *frames.Open) uint64 {
	if v, ok := encoding.Lookup(peer.Properties, string(wire.PropInstance)); ok {
		if n, err := v.Ulong(); err == nil {
			return n
		}
	}
	return 0
}

// Transient tells whether an edge router is replaced by one with another name when it has gone.
func Transient(peer *frames.Open) bool {
	v, ok := encoding.Lookup(peer.Properties, string(wire.PropTransient))
	is, err := v.Bool()
	return ok && err == nil && is
}
