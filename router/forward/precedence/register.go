package precedence

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/links"
	"sluice/router/base/lock"
)

// Linger is how long a claim stays in force after it has been withdrawn. It covers the time until the claim of the next router is known.
const Linger = 500 * time.Millisecond

// Self is the holder of this router's own claims.
const Self = ""

// A Register holds the claims that a router knows of, by the key of their address. The zero value is empty. Reading takes no lock. The
// lock for changes is taken under that of an address or a connection.
type Register struct {
	// Released, if not nil, is called without any lock when jobs of the address may have to wait no longer. An empty key stands for all
	// addresses. It must be set before the first claim.
	Released func(address string)

	joining   atomic.Bool
	stopping  atomic.Bool
	addresses atomic.Int32 // the length of claims
	claims    sync.Map     // from the key of an address to its *record

	mu       lock.Mutex[Register] // guards changes of claims, and the fields below
	watchers map[*Watcher]struct{}
	serial   uint64 // of the latest lingering claim
}

// A record has the claims for one address. It is never modified.
type record struct {
	held   []held
	others []Claim // those of other routers
}

// A held is a claim and the router that makes it.
type held struct {
	Claim
	holder    string
	lingering uint64 // a serial number if the claim has been withdrawn, and otherwise 0
}

// A Watcher is notified when the claims of an address change. It is called under the lock of the register, and must not block.
type Watcher func(address string)

// IsJoining returns the value that SetJoining has set.
func (r *Register) IsJoining() bool { return r.joining.Load() }

// SetJoining says whether the router has just started, and may not know all claims yet. It must be called without any lock.
func (r *Register) SetJoining(joining bool) {
	if r.joining.Swap(joining) && !joining && r.Released != nil {
		r.Released("")
	}
}

// Stop records that the router is shutting down. r may be nil.
func (r *Register) Stop() {
	if r != nil {
		r.stopping.Store(true)
	}
}

// IsEmpty reports whether no job has to wait at any address. r may be nil.
func (r *Register) IsEmpty() bool { return r == nil || (r.addresses.Load() == 0 && !r.joining.Load()) }

func (r *Register) recordOf(address string) record {
	value, _ := r.claims.Load(address)
	if found, ok := value.(*record); ok {
		return *found
	}
	return record{}
}

// unknown stands for the claims that a router which is joining has yet to learn of.
var unknown = Claim{Groups: All, Rank: links.Unranked - 1}

// Known returns the claims of the other routers for an address. The caller must not modify the result.
func (r *Register) Known(address string) []Claim { return r.recordOf(address).others }

// Others is like Known, but adds a claim for all jobs while the router is joining.
func (r *Register) Others(address string) []Claim {
	others := r.Known(address)
	if r.joining.Load() {
		return append(slices.Clip(others), unknown)
	}
	return others
}

// Sum returns the sum of all claims for an address, including this router's. It is never stalled at a router that stops, which hides the
// workers of its edge routers from the holders.
func (r *Register) Sum(address string) Claim {
	var all []Claim
	for _, h := range r.recordOf(address).held {
		all = append(all, h.Claim)
	}
	sum := Sum(all)
	sum.Stalled = sum.Stalled && !r.stopping.Load()
	return sum
}

// NextRank returns the rank of a new backlog. That is the time now, or higher than every known rank if another clock is ahead.
func (r *Register) NextRank(address string, now int64) int64 {
	const maxOffers = 1 << 24 // a claim shows only the lowest rank of a backlog, and each offer of a handover has added one
	return max(now, r.Sum(address).Rank+maxOffers)
}

// Of returns the claim that a router makes for an address, or the zero Claim.
func (r *Register) Of(address, holder string) Claim {
	for _, h := range r.recordOf(address).held {
		if h.holder == holder && h.lingering == 0 {
			return h.Claim
		}
	}
	return Claim{}
}

// Set replaces the claim that a router makes for an address. If the new claim is weaker, the old one stays in force for the time Linger.
func (r *Register) Set(address, holder string, c Claim) { r.replace(address, holder, c, Linger) }

func (r *Register) replace(address, holder string, c Claim, linger time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.Of(address, holder)
	if old == c || (old.Groups == 0 && c.Groups == 0) {
		return
	}
	list := r.without(address, func(h held) bool { return h.holder == holder && h.lingering == 0 })
	if c.Groups != 0 {
		list = append(list, held{Claim: c, holder: holder})
	}
	if old.Groups != 0 && !c.Covers(old) {
		r.serial++
		old.Stalled = false // the wait for it ends anyway
		list = append(list, held{Claim: old, holder: holder, lingering: r.serial})
		r.forgetAfter(linger, address, r.serial)
	}
	r.storeLocked(address, list)
}

// Withdraw ends the claim c of a router after the time linger, unless another claim has replaced it.
func (r *Register) Withdraw(address, holder string, c Claim, linger time.Duration) {
	if r.Of(address, holder) == c {
		r.replace(address, holder, Claim{}, linger)
	}
}

// WithdrawAll ends all claims of a router after the time linger.
func (r *Register) WithdrawAll(holder string, linger time.Duration) {
	for address := range r.All {
		r.replace(address, holder, Claim{}, linger)
	}
}

// ShortenLingering ends all withdrawn claims after the time Linger at the latest. It is called when the current claims are known again.
func (r *Register) ShortenLingering() {
	for address := range r.All {
		for _, h := range r.recordOf(address).held {
			if h.lingering != 0 {
				r.forgetAfter(Linger, address, h.lingering)
			}
		}
	}
}

// All iterates over the addresses that have claims.
func (r *Register) All(yield func(address string) bool) {
	r.claims.Range(func(key, _ any) bool {
		address, _ := key.(string)
		return yield(address)
	})
}

// forgetAfter removes a lingering claim after a delay, unless it has gone by then.
func (r *Register) forgetAfter(delay time.Duration, address string, serial uint64) {
	time.AfterFunc(delay, func() {
		r.mu.Lock()
		r.storeLocked(address, r.without(address, func(h held) bool { return h.lingering == serial }))
		r.mu.Unlock()
		if r.Released != nil {
			r.Released(address)
		}
	})
}

// without returns a copy of the claims for an address, less the selected ones.
func (r *Register) without(address string, selects func(held) bool) []held {
	return slices.DeleteFunc(slices.Clone(r.recordOf(address).held), selects)
}

func (r *Register) storeLocked(address string, list []held) {
	next := &record{held: list}
	for _, h := range list {
		if h.holder != Self {
			next.others = append(next.others, h.Claim)
		}
	}
	if len(list) == 0 {
		if _, existed := r.claims.LoadAndDelete(address); existed {
			r.addresses.Add(-1)
		}
	} else if _, existed := r.claims.Swap(address, next); !existed {
		r.addresses.Add(1)
	}
	for w := range r.watchers {
		(*w)(address)
	}
}

// Watch calls w for every address that has claims, and then for each change until stop is called.
func (r *Register) Watch(w Watcher) (stop func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.watchers == nil {
		r.watchers = make(map[*Watcher]struct{})
	}
	r.watchers[&w] = struct{}{}
	for address := range r.All {
		w(address)
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.watchers, &w)
	}
}
