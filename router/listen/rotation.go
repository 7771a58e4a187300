package listen

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sluice/router/base/lock"
)

// minDialTimeout is the minimum share of dialTimeout that each of several IP addresses gets.
const minDialTimeout = 2 * time.Second

// A resolver is a Sockets that can list the addresses of a name.
type resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

var _ resolver = System{}

// A rotation takes the IP addresses of a host name in turn. net.Dialer skips only addresses that refuse TCP, and would stay
// with an address that fails during TLS, SASL or open.
type rotation struct {
	mu   lock.Mutex[rotation]      // guards last
	last map[string]netip.AddrPort // where the latest connection went, by host:port
}

func (r *rotation) get(address string) (netip.AddrPort, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.last[address]
	return at, ok
}

// reset returns to the system's order of preference.
func (r *rotation) reset(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.last, address)
}

// dialSame connects to the same server as the latest dialNext.
func (r *rotation) dialSame(ctx context.Context, s Sockets, network, address string) (net.Conn, error) {
	if at, ok := r.get(address); ok {
		address = at.String()
	}
	return s.Dial(ctx, network, address)
}

// dialNext connects to the next address that accepts TCP.
func (r *rotation) dialNext(ctx context.Context, s Sockets, network, address string) (net.Conn, error) {
	dns, ok := s.(resolver)
	if !ok {
		return s.Dial(ctx, network, address)
	}
	var first error
	list := r.candidates(ctx, dns, network, address)
	for _, to := range list {
		attempt, cancel := context.WithTimeout(ctx, max(dialTimeout/time.Duration(len(list)), minDialTimeout))
		conn, err := s.Dial(attempt, network, to)
		cancel()
		if err == nil {
			r.record(address, conn.RemoteAddr())
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func (r *rotation) record(address string, remote net.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil || len(r.last) > maxPlaces { // peers can keep naming new places
		r.last = make(map[string]netip.AddrPort)
	}
	if at, err := netip.ParseAddrPort(remote.String()); err == nil {
		r.last[address] = at
	}
}

// candidates lists the addresses to dial, ending with the address that was used last.
func (r *rotation) candidates(ctx context.Context, dns resolver, network, address string) (list []string) {
	last, ok := r.get(address)
	if !ok {
		return []string{address}
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	ips, _ := dns.LookupNetIP(ctx, "ip"+strings.TrimPrefix(network, "tcp"), host) // the dial reports errors
	if len(ips) < 2 {
		return []string{address}
	}
	slices.SortFunc(ips, func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) }) // DNS may shuffle them
	next := max(slices.IndexFunc(ips, func(ip netip.Addr) bool { return last.Addr().Less(ip.Unmap()) }), 0)
	for _, ip := range slices.Concat(ips[next:], ips[:next]) {
		list = append(list, net.JoinHostPort(ip.Unmap().String(), port))
	}
	return list
}
