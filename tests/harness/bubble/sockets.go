package bubble

import (
	"net"
	"net/netip"

	"sluice/amqp/amqptest"
	"sluice/router/listen"
)

// A Network is the in-memory network of a Mesh, for tests that create their routers themselves.
type Network struct{ *network }

// NewNetwork returns a network in which nothing listens yet.
func NewNetwork() Network {
	return Network{&network{ports: make(map[string]*port), frozen: make(map[string]bool)}}
}

// Sockets returns the sockets of a host, for router.Options.
func (n Network) Sockets(id string) listen.Sockets { return &host{n.network, id} }

// DialFrom connects to a listener from the given IP address.
func (n Network) DialFrom(ip, address string) (net.Conn, error) {
	here, there := amqptest.NewPipe(socketBytes)
	from := net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 1234))
	return here, n.connect(address, distant{there, from})
}
