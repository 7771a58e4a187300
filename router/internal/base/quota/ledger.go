package quota

import (
	"cmp"
	"sync/atomic"

	"sluice/buffers"
	"sluice/router/internal/base/lock"
)

// The limits of subscriptions follow the memory, since every interior router holds all of them. The least are those of
// older releases.
const (
	minSubscriptions     = 100_000
	minSubscriptionBytes = 128 << 20
	maxSubscriptions     = 1_000_000
	// subscriptionShare is the memory of the total Memory for each. That is twice what a common one takes.
	subscriptionShare = 8 << 10
)

// A Ledger has the totals of one router, and who holds them. It is safe for concurrent use.
type Ledger struct {
	pool          *buffers.Pool
	subscriptions func() (count, bytes int64)
	routing       Routing
	noneAwake     atomic.Bool // see KeepNoneAwake

	mu       lock.Mutex[Ledger] // guards the fields below, and those of all accounts
	limits   Usage              // that of Memory follows from the pool, and so do those of subscriptions unless they are set
	claimed  Usage              // counted at once; its subscriptions are not used
	reported Usage              // see SetAnnounced
	held     Usage              // by all accounts
	items    map[Item]item
	maxItems int // see shrink.Map
	accounts map[*Account]struct{}
	groups   map[groupID]*group
	refused  [totals]uint64 // links, since the total was last seen with room
	uplink   uplinkState
	small    bool // see SetSmallMesh

	routingBytes int64 // see Routing
}

// NewLedger returns the ledger of a router with this memory. Subscriptions returns those that the router knows of.
func NewLedger(pool *buffers.Pool, subscriptions func() (count, bytes int64)) *Ledger {
	l := &Ledger{
		pool: pool, subscriptions: subscriptions,
		items: map[Item]item{}, accounts: map[*Account]struct{}{}, groups: map[groupID]*group{},
	}
	l.routing.ledger, l.routing.holder = l, pool.NewHolder(buffers.Unlimited, nil)
	l.routing.holder.Close() // it is no peer that needs a share
	return l
}

// SetLimit sets the limit of a total other than Memory.
func (l *Ledger) SetLimit(t Total, limit int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limits[t] = limit
}

// KeepNoneAwake makes Remote.MaxAwake zero, as if the pool were tiny. It is for tests, which have few addresses.
func (l *Ledger) KeepNoneAwake() { l.noneAwake.Store(true) }

// SetSmallMesh says whether the mesh has routers that are built for no more than the least limits of subscriptions.
func (l *Ledger) SetSmallMesh(small bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.small = small
}

func (l *Ledger) subscriptionLimits() (count, bytes int64) {
	switch memory := l.pool.Limit() / 2; {
	case l.small:
		count = minSubscriptions
	case memory == 0:
		count = maxSubscriptions
	default:
		count = min(max(memory/subscriptionShare, minSubscriptions), maxSubscriptions)
	}
	return count, minSubscriptionBytes * count / minSubscriptions
}

// SetAnnounced passes on what the routing protocol counts. That includes link routes, auto-links and filters, but lags
// behind a burst of links.
func (l *Ledger) SetAnnounced(own, ownBytes, remote int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reported = Usage{Addresses: own, AddressBytes: ownBytes, MeshAddresses: remote}
}

// levels are the limits of the totals, and what is free of them.
type levels struct{ limit, free Usage }

// lock locks the ledger, and returns its levels.
func (l *Ledger) lock() (v levels) {
	var used Usage
	used[Subscriptions], used[SubscriptionBytes] = l.subscriptions() // which has a lock of its own
	l.mu.Lock()
	used[Addresses] = max(l.claimed[Addresses], l.reported[Addresses])
	used[AddressBytes] = max(l.claimed[AddressBytes], l.reported[AddressBytes])
	used[MeshAddresses] = used[Addresses] + l.reported[MeshAddresses]
	count, bytes := l.subscriptionLimits()
	v.limit = l.limits
	v.limit[Subscriptions], v.limit[SubscriptionBytes] = cmp.Or(v.limit[Subscriptions], count), cmp.Or(v.limit[SubscriptionBytes], bytes)
	v.free = v.limit
	v.free.add(&used, -1)
	v.limit[Memory], v.free[Memory] = l.memory()
	return v
}

// memory is the level of that total: half of the pool, and less while messages fill the rest. A little is left for light users
// however many messages there are. Routing messages do not count, or a list of addresses would keep out what it lists.
func (l *Ledger) memory() (limit, free int64) {
	limit = l.pool.Limit() / 2
	return limit, min(limit-l.claimed[Memory], max(l.pool.Free()+l.routingBytes+limit/4, limit/64))
}

// lacking returns the first total of which one of the users may not take what is needed, and that user.
func (v *levels) lacking(need *Usage, users []holding) (t Total, heavy holding, lacks bool) {
	for t := range totals {
		for _, u := range users {
			if need[t] > 0 && v.limit[t] > 0 && !Allows(u.tier, v.limit[t], v.free[t], u.held[t], need[t]) {
				return t, u, true
			}
		}
	}
	return 0, holding{}, false
}
