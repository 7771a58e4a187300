package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Hosts are some hosts, or all. The zero value has none.
type Hosts struct {
	all    bool
	ranges []addressRange
	names  []*hostName
}

// An addressRange is from one address to another, both included.
type addressRange struct{ low, high netip.Addr }

// resolveTimeout is how long the name of a host may take to be found.
const resolveTimeout = 5 * time.Second

// Parse reads *, addresses, networks, ranges low-high, and names, which have to be known now.
func Parse(items []string) (h Hosts, err error) {
	for _, item := range items {
		r, isName, err := parse(item)
		switch {
		case err != nil:
			return h, err
		case item == "*":
			h.all = true
		case isName:
			found, err := Lookup(item)
			if err != nil {
				return h, err
			}
			n := &hostName{name: item}
			n.answer.Store(&answer{found, time.Now()})
			h.names = append(h.names, n)
		default:
			h.ranges = append(h.ranges, r)
		}
	}
	return h, nil
}

// Check returns what is wrong with an item, whether or not there is a host of that name.
func Check(item string) (isName bool, err error) {
	_, isName, err = parse(item)
	return isName, err
}

func parse(item string) (r addressRange, isName bool, err error) {
	if item == "*" {
		return r, false, nil
	}
	if a, err := netip.ParseAddr(item); err == nil {
		a = a.Unmap().WithZone("")
		return addressRange{a, a}, false, nil
	}
	if p, err := netip.ParsePrefix(item); err == nil {
		return rangeOf(p), false, nil
	}
	if low, high, is := strings.Cut(item, "-"); is {
		l, err1 := netip.ParseAddr(strings.TrimSpace(low))
		u, err2 := netip.ParseAddr(strings.TrimSpace(high))
		if err1 == nil || err2 == nil { // else it is a name with a hyphen
			switch l, u = l.Unmap(), u.Unmap(); {
			case err1 != nil || err2 != nil:
				return r, false, fmt.Errorf("%q is not a range of IP addresses, such as 10.0.0.0-10.0.0.255", item)
			case l.Is4() != u.Is4():
				return r, false, fmt.Errorf("%q mixes IPv4 and IPv6 addresses", item)
			case u.Less(l):
				return r, false, fmt.Errorf("%q ends before it begins; use %s-%s", item, u, l)
			}
			return addressRange{l, u}, false, nil
		}
	}
	if strings.ContainsAny(item, "/:[] ") || strings.Trim(item, "0123456789.") == "" {
		return r, false, fmt.Errorf("%q is not an IP address, a range or a host name; use forms such as 10.0.0.1, 10.0.0.0/24 and proxy.example.com", item)
	}
	return r, true, nil
}

// Lookup returns the addresses of a host. The error is a [net.DNSError] if nobody could say whether there is such a host.
func Lookup(name string) ([]netip.Addr, error) { return lookup(context.Background(), name) }

func lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	ctx, stop := context.WithTimeout(ctx, resolveTimeout)
	defer stop()
	list, err := lookupIP(ctx, name)
	if unknown := (*net.DNSError)(nil); errors.As(err, &unknown) && unknown.IsNotFound {
		return nil, fmt.Errorf("no host has the name %q", name)
	}
	if err != nil {
		return nil, fmt.Errorf("the address of host %q cannot be found out: %w", name, err)
	}
	for i := range list {
		list[i] = list[i].Unmap()
	}
	return list, nil
}

func rangeOf(p netip.Prefix) addressRange {
	low := p.Masked().Addr()
	high := low.AsSlice()
	for i := p.Bits(); i < low.BitLen(); i++ {
		high[i/8] |= 0x80 >> (i % 8)
	}
	u, _ := netip.AddrFromSlice(high)
	return addressRange{low, u}
}

// Has tells whether an address is that of one of the hosts.
func (h *Hosts) Has(a netip.Addr) bool {
	if h.all {
		return true
	}
	a = a.Unmap().WithZone("")
	for _, r := range h.ranges {
		if a.Is4() == r.low.Is4() && !a.Less(r.low) && !r.high.Less(a) {
			return true
		}
	}
	return slices.ContainsFunc(h.names, func(n *hostName) bool { return n.has(a) })
}
