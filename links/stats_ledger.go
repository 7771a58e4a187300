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

// The names of the balances that stand for many addresses.
const (
	otherAddresses = "(other addresses)"
	otherTopics    = "(other topics)"
)

const (
	ledgerShards = 32
	// maxUnusedBytes bounds, for each shard, the balances that no address uses. Healthy ones get half of it, so that
	// they leave room for failures. A balance whose address has gone may exceed it while messages are under way.
	maxUnusedBytes = 40 << 10
	balanceBytes   = 300 // besides its name and last failure

	// How long an unused balance stays after its last change.
	healthyRetention = time.Minute
	failedRetention  = 10 * time.Minute
	crowdedRetention = 10 * time.Second
)

// A Ledger has the balances of a router by name. They outlast their addresses, and also exist for names without one.
// Its methods may be called under any lock.
type Ledger struct {
	nameOf func(address string) string
	seed   maphash.Seed
	shards [ledgerShards]ledgerShard
	topics Balance
}

type ledgerShard struct {
	overflow Balance
	failed   atomic.Bool // see HasNewFailures

	mu          mutex[ledgerShard] // guards the fields below
	balances    map[string]*Balance
	peak        int // length of balances
	unused      map[*Balance]activity
	unusedBytes int
	removed     BalanceCounts
}

// An activity is when a sweep has last seen a balance change.
type activity struct {
	events uint64
	at     time.Time
}

// An accountedHandler is the handler of a connection whose messages count.
type accountedHandler interface {
	Ledger() *Ledger
	UserName() string
}

// LedgerOf returns the ledger of a connection's router; nil if there is none.
func LedgerOf(conn *transport.Conn) *Ledger {
	if h, ok := conn.Handler().(accountedHandler); ok {
		return h.Ledger()
	}
	return nil
}

// NewLedger returns an empty ledger. NameOf returns the name under which an address counts, or "" if it does not.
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

// Topics is the balance of all topics without links. What they discard counts by name.
func (l *Ledger) Topics() *Balance { return &l.topics }

// Acquire returns the balance of an address, which stays until Release; nil if the address does not count.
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

// Release undoes Ledger.Acquire.
func (b *Balance) Release() {
	s := b.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	b.users--
	if b.users > 0 {
		return
	}
	c := b.counts()
	if c.UnderWay() != 0 || c != (BalanceCounts{}) && s.hasRoom(b.name, !c.healthy()) {
		s.listUnused(b)
		return
	}
	delete(s.balances, b.name)
	for f := range Fates {
		s.overflow.addEnded(f, c.Ended[f])
	}
	s.overflow.failedAttempts.Add(c.FailedAttempts)
}

// AddDropped counts n messages for an address that are lost without being a Delivery.
func (l *Ledger) AddDropped(address string, n int) {
	if b := l.find(address, true); b != nil {
		b.addEnded(FateDropped, uint64(n))
	}
}

// find returns the balance of an address, or that of all for which there is no room; nil if the address does not count.
// The caller counts in it at once.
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

// findBytes is find, and does not allocate for a name that the ledger has.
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

// Each calls f, under no lock, for each name that has counted something. It returns the sum of all that the router has
// ever counted.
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
			visit(b.name, b.counts(), b.lastFailure.Load())
		}
	}
	visit(otherAddresses, overflow, nil)
	visit(otherTopics, l.topics.counts(), nil)
	return total
}

// HasNewFailures reports whether a message or an attempt has failed since the last call. A discarded message is no failure.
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
		events := b.entered.Load() + c.Failed() + c.FailedAttempts
		switch {
		case events != last.events, last.at.IsZero():
			s.unused[b] = activity{events, now}
		case c.UnderWay() == 0 && now.Sub(last.at) >= s.retention(!c.healthy()):
			s.unlistUnused(b)
			delete(s.balances, b.name)
			s.removed.Add(c)
		}
	}
	if len(s.balances) < s.peak/4 { // maps do not shrink
		s.balances = maps.Collect(maps.All(s.balances))
		s.unused = maps.Collect(maps.All(s.unused))
		s.peak = len(s.balances)
	}
}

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
