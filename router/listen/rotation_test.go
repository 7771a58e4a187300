package listen

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// threeAddresses is a fake network whose one name has three addresses. The second refuses TCP.
type threeAddresses struct{ dialler }

type connectedTo struct {
	net.Conn
	address string
}

func (c connectedTo) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.address))
}

func (threeAddresses) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.IPv6Loopback(), netip.MustParseAddr("::ffff:127.0.0.1"), netip.MustParseAddr("127.0.0.2")}, nil
}

func (threeAddresses) Dial(_ context.Context, _, address string) (net.Conn, error) {
	if address == "127.0.0.2:1" {
		return nil, errors.New("refused")
	}
	return connectedTo{address: strings.Replace(address, "name", "127.0.0.1", 1)}, nil
}

func TestConnectorTriesEveryAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		want := []string{"127.0.0.1:1", "[::1]:1", "127.0.0.1:1", "[::1]:1"}
		c := &Connector{Sockets: threeAddresses{}, Network: "tcp", Place: Place{Address: "name:1"}}
		c.Serve = func(ctx context.Context, at Place, p Peer) (bool, error) {
			if extra, err := c.Dial(ctx, at); err != nil || extra.Conn != p.Conn {
				t.Errorf("an additional connection went to %v, not %v: %v", extra.Conn, p.Conn, err)
			}
			if got = append(got, p.Conn.RemoteAddr().String()); len(got) == len(want) {
				c.End()
			}
			return false, errors.New("the login failed")
		}
		if c.Run(t.Context()); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestSecureFailoverEntry(t *testing.T) {
	for _, scheme := range []string{"amqps", "AMQPS", "wss"} {
		at, _ := placeOf(entry("network-host", "name", "port", "1", "scheme", scheme, "hostname", "vhost"))
		if at.Host != "vhost" || at.Address != "name:1" {
			t.Errorf("got %#v", at)
		}
		if _, err := (&Connector{Sockets: threeAddresses{}}).Dial(t.Context(), at); err == nil || !strings.Contains(err.Error(), "sslProfile") {
			t.Errorf("%s without TLS: %v", scheme, err)
		}
	}
}
