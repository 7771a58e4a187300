package links

import (
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/amqp/transport"
)

// The names under which the balances that combine many addresses are reported.
const (
	otherAddresses = "(other addresses)"
	otherTopics    = "(other topics)"
)

const (
	ledgerShards = 32
	// maxUnusedBytes limits, for each shard, the memory of the balances that no address uses. Balances without failures are
	// admitted only up to half of it, so that they leave room for balances with failures. A balance whose address has been
	// removed may exceed the limit while it has messages under way.
	maxUnusedBytes = 40 << 10
	balanceBytes   = 450 // estimated memory of a balance, without its name and its last failure

	// How long an unused balance is kept after its last change: without failures, with failures, and when more than three
	// quarters of the room for its kind is taken.
	healthyRetention = time.Minute
	failedRetention  = 10 * time.Minute
	crowdedRetention = 10 * time.Second
)

// A Ledger holds the balances (the message counters) of a router by address name. A balance outlasts its address for a
// while, and can also exist for a name that never had an address, so that an operator can see where messages were lost.
//
// A balance is "unused" while no address has acquired it. Clients can send to any number of names, so the memory of unused
// balances is limited, and they expire. Messages for which there is no room are counted under "(other addresses)". The
// counts of a removed balance stay in the router's total.
//
// The names are spread over shards, each with its own lock. The methods may be called under any other lock.
type Ledger struct {
	nameOf func(address string) string // the argument of NewLedger
	seed   maphash.Seed
	shards [ledgerShards]ledgerShard
	topics Balance // reported as otherTopics

	aborts, fallbacks atomic.Uint64 // see StreamCounts

	// Withheld has the messages that have arrived, and are counted at no address yet.
	Withheld Withheld
}

// A ledgerShard holds the balances whose names hash to it.
type ledgerShard struct {
	overflow Balance     // counts the names for which the shard has no room
	failed   atomic.Bool // a failure has been counted since the last HasNewFailures

	mu          mutex[ledgerShard]    // guards the fields below
	balances    map[string]*Balance   // all balances, used and unused, by name
	peak        int                   // greatest length of balances since the maps were last rebuilt
	unused      map[*Balance]activity // the balances that no address has acquired
	unusedBytes int                   // estimated memory of the unused balances
	removed     BalanceCounts         // sum of the balances that have expired
}

// An activity records when Expire last saw an unused balance change.
type activity struct {
	events uint64 // sum of the balance's received, failed and failed-attempt counts at that time
	at     time.Time
}

// An AccountedHandler is the handler of a connection whose messages are counted. The connections of the router's own
// services have other handlers.
type AccountedHandler interface {
	// Ledger returns the ledger of the router.
	Ledger() *Ledger
	// UserName returns the peer's user, for the description of a failure.
	UserName() string
}

// LedgerOf returns the ledger of the router to which conn belongs, or nil if the connection's messages are not counted.
func LedgerOf(conn *transport.Conn) *Ledger {
	if h, ok := conn.Handler().(AccountedHandler); ok {
		return h.Ledger()
	}
	return nil
}

// NewLedger returns an empty ledger. The function nameOf returns the name under which an address is counted, or "" if the
// address is not counted.
func NewLedger(nameOf func(address string) string) *Ledger {
	l := &Ledger{nameOf: nameOf, seed: maphash.MakeSeed()}
	l.topics.shard = &l.shards[0]
	for i := range l.shards {
		l.shards[i].overflow.shard = &l.shards[i]
		l.shards[i].balances = make(map[string]*Balance)
		l.shards[i].unused = make(map[*Balance]activity)
	}
	return l
}

func (l *Ledger) shard(name string) *ledgerShard {
	return &l.shards[maphash.String(l.seed, name)%ledgerShards]
}

// Topics returns the combined balance of all topics that have no links. Messages that these topics discard are counted under
// the topic's own name instead.
func (l *Ledger) Topics() *Balance { return &l.topics }

// Acquire returns the balance of an address, creating it if necessary, and keeps it from expiring until Release is called.
// It returns nil if the address is not counted.
func (l *Ledger) Acquire(address string) *Balance {
	name := l.nameOf(address)
	if name == "" {
		return nil
	}
	s := l.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.balances[name]
	if b == nil {
		b = s.add(name)
	} else if b.users == 0 {
		s.unlistUnused(b)
	}
	b.users++
	return b
}

// Release undoes one call of Ledger.Acquire. After the last one, the balance is kept as unused if it has messages under way,
// or if it has counted something and there is room. Otherwise its counts move to "(other addresses)".
func (b *Balance) Release() {
	s := b.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	b.users--
	if b.users > 0 {
		return
	}
	c := b.counts()
	if c.isOpen() || (c != (BalanceCounts{}) && s.hasRoom(b.name, !c.healthy())) {
		s.listUnused(b)
		return
	}
	delete(s.balances, b.name)
	s.overflow.absorb(&c)
}

// Has reports whether the ledger has a balance for an address, used or unused.
func (l *Ledger) Has(address string) bool {
	name := l.nameOf(address)
	s := l.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.balances[name] != nil
}

// AddDropped counts n messages for an address as received and dropped. It is for losses that have no Delivery.
func (l *Ledger) AddDropped(address string, n int) {
	if b := l.find(address, true); b != nil {
		b.addEnded(FateDropped, uint64(n))
	}
}

// find returns the balance of an address, and creates an unused one if necessary. The argument failed says that a failure is
// about to be counted, for which there is more room. Without room, find returns the shard's overflow balance, and for an
// address that is not counted it returns nil. The caller must count in the balance at once, since an idle one expires.
func (l *Ledger) find(address string, failed bool) *Balance {
	name := l.nameOf(address)
	if name == "" {
		return nil
	}
	s := l.shard(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.balances[name]; b != nil {
		return b
	}
	if name == otherAddresses || !s.hasRoom(name, failed) {
		return &s.overflow
	}
	b := s.add(name)
	s.listUnused(b)
	return b
}

// findBytes is like find, but does not allocate if the ledger already has a balance with this name.
func (l *Ledger) findBytes(address []byte, failed bool) *Balance {
	s := &l.shards[maphash.Bytes(l.seed, address)%ledgerShards]
	s.mu.Lock()
	b := s.balances[string(address)]
	s.mu.Unlock()
	if b != nil {
		return b
	}
	return l.find(string(address), failed)
}

// Each calls f for each name that has counted something, without holding a lock of the ledger. It returns the sum of
// everything that the router has ever counted, including expired balances.
func (l *Ledger) Each(f func(name string, c BalanceCounts, last *Failure)) (total BalanceCounts) {
	visit := func(name string, c BalanceCounts, last *Failure) {
		if c != (BalanceCounts{}) {
			total.Add(c)
			f(name, c, last)
		}
	}
	var overflow BalanceCounts
	var list []*Balance
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		list = slices.AppendSeq(list[:0], maps.Values(s.balances))
		total.Add(s.removed)
		overflow.Add(s.overflow.counts())
		s.mu.Unlock()
		for _, b := range list {
			visit(b.name, b.counts(), b.lastFailure())
		}
	}
	visit(otherAddresses, overflow, nil)
	visit(otherTopics, l.topics.counts(), nil)
	return total
}

// HasNewFailures reports whether a message or a delivery attempt has failed since the last call. A discarded message is not
// a failure here.
func (l *Ledger) HasNewFailures() (found bool) {
	for i := range l.shards {
		found = l.shards[i].failed.Swap(false) || found
	}
	return found
}

func (s *ledgerShard) noteFailure() {
	if !s.failed.Load() {
		s.failed.Store(true)
	}
}

// Expire removes the unused balances that have been idle for long enough. It is called about once a second.
func (l *Ledger) Expire(now time.Time) {
	for i := range l.shards {
		l.shards[i].expire(now)
	}
}

func (s *ledgerShard) expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for b, last := range s.unused {
		c := b.counts()
		events := c.Received + b.cancelled.Load() + c.Failed() + c.FailedAttempts
		switch {
		case events != last.events, last.at.IsZero():
			s.unused[b] = activity{events, now}
		case !c.isOpen() && now.Sub(last.at) >= s.retention(!c.healthy()):
			s.unlistUnused(b)
			delete(s.balances, b.name)
			s.removed.Add(c)
		}
	}
	if len(s.balances) < s.peak/4 { // Go maps do not shrink, so they are rebuilt
		s.balances = maps.Collect(maps.All(s.balances))
		s.unused = maps.Collect(maps.All(s.unused))
		s.peak = len(s.balances)
	}
}

// retention returns how long an idle, unused balance with or without failures is kept. The caller holds s.mu, as it does for
// hasRoom, add, listUnused and unlistUnused.
func (s *ledgerShard) retention(failed bool) time.Duration {
	switch {
	case s.unusedBytes > unusedLimit(failed)*3/4:
		return crowdedRetention
	case failed:
		return failedRetention
	}
	return healthyRetention
}

func unusedLimit(failed bool) int {
	if failed {
		return maxUnusedBytes
	}
	return maxUnusedBytes / 2
}

// hasRoom reports whether one more unused balance with this name, with or without failures, fits into the shard.
func (s *ledgerShard) hasRoom(name string, failed bool) bool {
	return s.unusedBytes+balanceBytes+len(name) <= unusedLimit(failed)
}

func (s *ledgerShard) add(name string) *Balance {
	b := &Balance{name: strings.Clone(name), shard: s}
	s.balances[b.name] = b
	s.peak = max(s.peak, len(s.balances))
	return b
}

func (s *ledgerShard) listUnused(b *Balance) {
	s.unused[b] = activity{}
	s.unusedBytes += balanceBytes + len(b.name)
}

func (s *ledgerShard) unlistUnused(b *Balance) {
	delete(s.unused, b)
	s.unusedBytes -= balanceBytes + len(b.name)
}
