package listen

import (
	"context"
	"net"
	"net/netip"

	"sluice/amqp/driver"
)

// Sockets are the network as listeners and connectors see it. That of a test may be
// in memory.
type Sockets interface {
	Listen(network, address string) (net.Listener, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// System is the network of the operating system.
type System struct{}

// Listen implements Sockets.
func (System) Listen(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	if err != nil {
		return nil, err
	}
	return pollingListener{l}, nil
}

// A pollingListener hands its sockets to the driver's event loops.
type pollingListener struct{ net.Listener }

func (l pollingListener) Accept() (net.Conn, error) { return polled(l.Listener.Accept()) }

func polled(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return driver.Poll(c), nil
}

// Dial implements Sockets.
func (System) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return polled((&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address))
}

// LookupNetIP lets connectors try each address of a name.
func (System) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, network, host)
}
