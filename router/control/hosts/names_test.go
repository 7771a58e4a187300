package hosts

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestNamesFollowDNS(t *testing.T) {
	original := lookupIP
	defer func() { lookupIP = original }()
	synctest.Test(t, func(t *testing.T) {
		a, b := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
		lookupIP = func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{a}, nil }
		h, err := Parse([]string{"app.example"})
		if err != nil || !h.Has(a) {
			t.Fatal("the name does not match its address: ", err)
		}
		outage, deleted := &net.DNSError{IsTimeout: true}, &net.DNSError{IsNotFound: true}
		for i, step := range []struct {
			after             time.Duration
			err               error
			matches, reported bool
		}{
			{0, nil, true, false},
			{time.Minute, outage, true, false},
			{maxStale, outage, false, true},
			{maxStale, outage, false, false},
			{0, nil, true, false},
			{0, deleted, false, true},
		} {
			time.Sleep(step.after)
			lookupIP = func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{b}, step.err }
			if err := h.Refresh(t.Context()); h.Has(a) || h.Has(b) != step.matches || (err != nil) != step.reported {
				t.Errorf("step %d: old address %v, new address %v, error %v", i, h.Has(a), h.Has(b), err)
			}
		}
	})
}
