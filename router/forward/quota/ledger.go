package quota

import (
	"cmp"
	"sync/atomic"

	"sluice/buffers"
	"sluice/router/base/lock"
)

// The limits on subscriptions depend on the memory limit, since every interior router holds all subscriptions. The minimums
// apply however small that limit is.
const (
	minSubscriptions     = 100_000
	minSubscriptionBytes = 128 << 20
	maxSubscriptions     = 1_000_000
	// subscriptionShare is how many bytes of the limit of Memory allow one subscription. That is twice the size of a
	// typical subscription.
	subscriptionShare = 8 << 10
)

// A Ledger tracks the totals of one router, and how much of them each user holds. It is safe for concurrent use.
type Ledger struct {
	pool          *buffers.Pool
	subscriptions func() (count, bytes int64)
	routing       Routing
	noneAwake     atomic.Bool     // makes Remote.MaxAwake zero, for tests
	namedBytes    atomic.Int64    // the usage of the total NamedBytes
	namedHolder   *buffers.Holder // charges it to the pool

	mu       lock.Mutex[Ledger] // guards the fields below, and those of all accounts
	limits   Usage              // set by SetLimit; the pool determines the limit of Memory, and by default those of subscriptions
	claimed  Usage              // counted as soon as it is taken; the entries for subscriptions are not used
	reported Usage              // counted by the routing protocol (SetAnnounced)
	held     Usage              // by all accounts
	items    map[Item]item
	maxItems int // peak size of items, for shrink.Map
	accounts map[*Account]struct{}
	groups   map[groupID]*group
	refused  [totals]uint64 // links refused since the total was last seen with room
	uplink   uplinkState
	small    bool // the mesh has routers that support only the minimum subscription limits

	routingBytes int64 // bytes of the routing messages that Routing has admitted
}

// NewLedger returns the ledger of a router whose memory is pool. The function subscriptions returns the number and size of
// the subscriptions that the router knows of.
func NewLedger(pool *buffers.Pool, subscriptions func() (count, bytes int64)) *Ledger {
	l := &Ledger{
		pool: pool, subscriptions: subscriptions,
		items: map[Item]item{}, accounts: map[*Account]struct{}{}, groups: map[groupID]*group{},
	}
	l.routing.ledger, l.routing.holder = l, pool.NewHolder(buffers.Unlimited, nil)
	l.routing.holder.Close() // it is no peer that needs a share
	l.namedHolder = pool.NewHolder(buffers.Unlimited, nil)
	l.namedHolder.Close()
	return l
}

// ChargeNamed adds the memory of a named subscription to the total NamedBytes and to the pool, or takes it off if bytes is
// negative. It refuses nothing, and takes no lock of the ledger.
func (l *Ledger) ChargeNamed(bytes int64) {
	l.namedBytes.Add(bytes)
	l.namedHolder.Reserve(bytes)
}

// NamedFull reports whether the total NamedBytes is used up.
func (l *Ledger) NamedFull() bool {
	limit := l.namedLimit()
	return limit > 0 && l.namedBytes.Load() >= limit
}

// HasRoomForRemoteNamed reports whether an edge router may learn a further subscription from its interior router. Those leave a
// quarter of the total NamedBytes to its own clients.
func (l *Ledger) HasRoomForRemoteNamed() bool {
	limit := l.namedLimit()
	return limit == 0 || l.namedBytes.Load() < limit/4*3
}

// namedLimit leaves half of the pool to connections and messages.
func (l *Ledger) namedLimit() int64 { return l.pool.Limit() / 2 }

// SetLimit sets the limit of a total other than Memory and NamedBytes.
func (l *Ledger) SetLimit(t Total, limit int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limits[t] = limit
}

// KeepNoneAwake makes Remote.MaxAwake zero, as if the pool were tiny. It is for tests, which have few addresses.
func (l *Ledger) KeepNoneAwake() { l.noneAwake.Store(true) }

// SetSmallMesh says whether the mesh has routers that support no more than the minimum limits on subscriptions.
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

// SetAnnounced records the address counts of the routing protocol. They include link routes, auto-links and filters, but
// lag behind a burst of links.
func (l *Ledger) SetAnnounced(own, ownBytes, remote int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reported = Usage{Addresses: own, AddressBytes: ownBytes, MeshAddresses: remote}
}

// levels are the limit and the free amount of each total.
type levels struct{ limit, free Usage }

// lock locks the ledger, and returns its levels.
func (l *Ledger) lock() (v levels) {
	var used Usage
	used[Subscriptions], used[SubscriptionBytes] = l.subscriptions() // which has a lock of its own
	used[NamedBytes] = l.namedBytes.Load()
	l.mu.Lock()
	used[Addresses] = max(l.claimed[Addresses], l.reported[Addresses])
	used[AddressBytes] = max(l.claimed[AddressBytes], l.reported[AddressBytes])
	used[MeshAddresses] = used[Addresses] + l.reported[MeshAddresses]
	count, bytes := l.subscriptionLimits()
	v.limit = l.limits
	v.limit[Subscriptions], v.limit[SubscriptionBytes] = cmp.Or(v.limit[Subscriptions], count), cmp.Or(v.limit[SubscriptionBytes], bytes)
	v.limit[NamedBytes] = l.namedLimit()
	v.free = v.limit
	v.free.add(&used, -1)
	v.limit[Memory], v.free[Memory] = l.memory()
	return v
}

// memory returns the limit and the free amount of the total Memory. The limit is half of the pool, and less is free while
// messages fill the rest. A little is left for light users however many messages there are. Routing messages do not count,
// because a list of addresses would otherwise keep out the addresses that it lists.
func (l *Ledger) memory() (limit, free int64) {
	limit = l.pool.Limit() / 2
	return limit, min(limit-l.claimed[Memory], max(l.pool.Free()+l.routingBytes+limit/4, limit/64))
}

// lacking finds the first total from which one of the users may not take the needed amount. It returns that total and that
// user.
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
