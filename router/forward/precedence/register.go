package precedence

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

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
	addresses atomic.Int32 // the length of claims
	claims    sync.Map     // from the key of an address to a []held, which is never modified

	mu       lock.Mutex[Register] // guards changes of claims, and the fields below
	watchers map[*Watcher]struct{}
	serial   uint64 // of the latest lingering claim
}

// A held is a claim and the router that makes it.
type held struct {
	Claim
	holder    string
	lingering uint64 // a serial number if the claim has been withdrawn, and otherwise 0
}

// A Watcher is notified when the claims of an address change. It is called under the lock of the register, and must not block.
type Watcher func(address string)

// SetJoining says whether the router has just started, and may not know all claims yet. It must be called without any lock.
func (r *Register) SetJoining(joining bool) {
	if r.joining.Swap(joining) && !joining && r.Released != nil {
		r.Released("")
	}
}

// IsEmpty reports whether no job has to wait at any address. r may be nil.
func (r *Register) IsEmpty() bool { return r == nil || (r.addresses.Load() == 0 && !r.joining.Load()) }

func (r *Register) of(address string) []held {
	value, _ := r.claims.Load(address)
	list, _ := value.([]held)
	return list
}

// Awaited returns the sum of the other routers' claims, for which the later jobs of an address wait. It also returns the groups for
// which a backlog with the claim own waits.
func (r *Register) Awaited(address string, own Claim) (sum Claim, beforeOwn Groups) {
	if r.joining.Load() && !own.Stopping {
		sum.Groups = All
	}
	for _, h := range r.of(address) {
		if h.holder == Self {
			continue
		}
		sum = sum.plus(h.Claim)
		if h.Precedes(own) {
			beforeOwn |= h.Groups
		}
	}
	return sum, beforeOwn
}

// Sum returns the sum of all claims for an address, including this router's.
func (r *Register) Sum(address string) (sum Claim) {
	for _, h := range r.of(address) {
		sum = sum.plus(h.Claim)
	}
	return sum
}

// Of returns the claim that a router makes for an address, or the zero Claim.
func (r *Register) Of(address, holder string) Claim {
	for _, h := range r.of(address) {
		if h.holder == holder && h.lingering == 0 {
			return h.Claim
		}
	}
	return Claim{}
}

// Set replaces the claim that a router makes for an address. The groups that it gives up stay claimed for the time Linger.
func (r *Register) Set(address, holder string, c Claim) {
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
	if old.Groups&^c.Groups != 0 {
		r.serial++
		serial := r.serial
		list = append(list, held{Claim: old, holder: holder, lingering: serial})
		time.AfterFunc(Linger, func() { r.forget(address, serial) })
	}
	r.storeLocked(address, list)
}

// Withdraw ends the claim c of a router, unless another has replaced it.
func (r *Register) Withdraw(address, holder string, c Claim) {
	if r.Of(address, holder) == c {
		r.Set(address, holder, Claim{})
	}
}

// WithdrawAll ends all claims of a router.
func (r *Register) WithdrawAll(holder string) {
	for address := range r.All {
		r.Set(address, holder, Claim{})
	}
}

// All iterates over the addresses that have claims.
func (r *Register) All(yield func(address string) bool) {
	r.claims.Range(func(key, _ any) bool {
		address, _ := key.(string)
		return yield(address)
	})
}

// forget removes a lingering claim.
func (r *Register) forget(address string, serial uint64) {
	r.mu.Lock()
	r.storeLocked(address, r.without(address, func(h held) bool { return h.lingering == serial }))
	r.mu.Unlock()
	if r.Released != nil {
		r.Released(address)
	}
}

// without returns a copy of the claims for an address, less the selected ones.
func (r *Register) without(address string, selects func(held) bool) []held {
	return slices.DeleteFunc(slices.Clone(r.of(address)), selects)
}

func (r *Register) storeLocked(address string, list []held) {
	if len(list) == 0 {
		r.claims.Delete(address)
		r.addresses.Add(-1)
	} else if _, existed := r.claims.Swap(address, list); !existed {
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
