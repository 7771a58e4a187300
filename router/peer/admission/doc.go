// Package admission answers what peers ask for: open and attach.
//
// A Connection is the handler of one connection. It knows who the peer is, and
// leaves the answers to a Peer, of which there is one implementation for each kind:
//
//	Client         clients, brokers and services of this process
//	trunk.Trunk    another router, between interior routers
//	uplink.Uplink  the interior router of an edge router
//	edges.Edge     an edge router, at an interior one
//
// An attach is answered with a link that an address knows, or with an error.
package admission
