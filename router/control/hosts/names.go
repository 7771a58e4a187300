package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// maxStale is how long a name keeps its addresses while DNS fails.
const maxStale = 5 * time.Minute

// lookupIP is replaced in tests.
var lookupIP = func(ctx context.Context, name string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
}

// A hostName is a name with its latest addresses.
type hostName struct {
	name   string
	answer atomic.Pointer[answer]
}

type answer struct {
	addrs []netip.Addr
	at    time.Time
}

func (n *hostName) has(a netip.Addr) bool { return slices.Contains(n.answer.Load().addrs, a) }

// Refresh resolves the host names again, concurrently with calls to Has. The error lists the names
// that have just lost their addresses, because they were deleted or DNS has failed for too long.
func (h *Hosts) Refresh(ctx context.Context) error {
	var errs []error
	for _, n := range h.names {
		last := n.answer.Load()
		addrs, err := lookup(ctx, n.name)
		if ctx.Err() != nil {
			break
		}
		if _, outage := errors.AsType[*net.DNSError](err); outage && time.Since(last.at) < maxStale {
			continue
		}
		n.answer.Store(&answer{addrs, time.Now()})
		if err != nil && len(last.addrs) > 0 {
			errs = append(errs, fmt.Errorf("%s matches no address until it resolves again: %w", n.name, err))
		}
	}
	return errors.Join(errs...)
}
