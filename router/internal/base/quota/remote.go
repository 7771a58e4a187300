package quota

import (
	"math"
	"strings"
	"sync/atomic"

	"sluice/buffers"
	"sluice/router/shrink"
)

// What an address of another interior router takes here, besides its name.
const (
	// AwakeBytes is for one that is not dormant: the forward.Address, and its entries in the tables.
	AwakeBytes    = 2 << 10
	locationBytes = 256 // for each router that has it
)

// Remote charges the addresses that other interior routers announce to the total Memory. It belongs to one goroutine.
type Remote struct {
	ledger *Ledger
	holder *buffers.Holder
	size   func(key string) int64

	refused atomic.Bool

	routers map[string]int64     // what each holds
	keys    map[string]remoteKey // those with a size
	maxKeys int                  // see shrink.Map
	notes   int64                // bytes
	awake   int64                // bytes, see SetAwake
	claimed int64                // bytes of addresses
}

type remoteKey struct {
	routers int32
	bytes   int32
}

// NewRemote returns a Remote without addresses. Size is what an address takes once, besides what it takes for each
// router. The caller calls Close.
func (l *Ledger) NewRemote(size func(key string) int64) *Remote {
	return &Remote{
		ledger: l, holder: l.pool.NewHolder(buffers.Interior, nil), size: size,
		routers: map[string]int64{}, keys: map[string]remoteKey{},
	}
}

func locationCost(key string) int64 { return locationBytes + int64(len(key)) }

// Take charges an address to a router if there is room. One that is urgent may use all of the reserve. It
// returns the copy of the key that it keeps, so a key that does not fit is never copied.
func (r *Remote) Take(router, key string, urgent bool) (kept string, fits bool) {
	k, known := r.keys[key]
	need, held := locationCost(key), r.routers[router]
	if urgent {
		held = 0
	}
	if !known {
		if !r.allows(held, need) { // before a filter is compiled for its size
			return "", false
		}
		k.bytes = int32(r.size(key))
		need += int64(k.bytes)
	}
	if k.bytes > 0 && !r.allows(held, need) {
		return "", false
	}
	return r.put(router, key, k, need), true
}

// Cost is what Take or Put would charge for an address.
func (r *Remote) Cost(key string) int64 {
	_, need := r.lookup(key)
	return need
}

func (r *Remote) lookup(key string) (k remoteKey, need int64) {
	k, known := r.keys[key]
	if known {
		return k, locationCost(key)
	}
	k.bytes = int32(r.size(key))
	return k, locationCost(key) + int64(k.bytes)
}

// Put is Take without a limit, for a caller that has just released the Cost.
func (r *Remote) Put(router, key string) (kept string) {
	k, need := r.lookup(key)
	return r.put(router, key, k, need)
}

// Held is what the addresses of a router take.
func (r *Remote) Held(router string) int64 { return r.routers[router] }

func (r *Remote) put(router, key string, k remoteKey, need int64) (kept string) {
	if key = strings.Clone(key); k.bytes > 0 {
		k.routers++
		r.keys[key] = k
	}
	r.routers[router] += locationCost(key) + int64(k.bytes)
	r.charge(need)
	return key
}

// Release undoes Take.
func (r *Remote) Release(router, key string) {
	k, freed := r.keys[key], locationCost(key)
	if r.routers[router] -= freed + int64(k.bytes); r.routers[router] == 0 {
		delete(r.routers, router)
	}
	if k.routers--; k.routers > 0 {
		r.keys[key] = k
	} else if k.bytes > 0 {
		delete(r.keys, key)
		r.keys = shrink.Map(r.keys, &r.maxKeys)
		freed += int64(k.bytes)
	}
	r.charge(-freed)
}

// Note charges n bytes for remembering what was left out, or with n below zero takes them off. They have a bound of
// their own, so that they do not use up the reserve.
func (r *Remote) Note(n int64) bool {
	if limit, _ := r.level(); n > 0 && r.notes+n > limit/lightShare {
		return false
	}
	r.notes += n
	r.holder.Reserve(n)
	return true
}

// awakeShare is the part of the pool for addresses that are awake although no link uses them.
const awakeShare = 16

// MaxAwake is how many such addresses there is room for. R may be nil.
func (r *Remote) MaxAwake() int {
	if r != nil && r.ledger.noneAwake.Load() {
		return 0
	}
	if r == nil || r.ledger.pool.Limit() == 0 {
		return math.MaxInt
	}
	return int(r.ledger.pool.Limit() / awakeShare / AwakeBytes)
}

// SetAwake charges so many of them. They do not count in the total, since they give way. R may be nil.
func (r *Remote) SetAwake(addresses int) {
	if bytes := int64(addresses) * AwakeBytes; r != nil && bytes != r.awake {
		r.holder.Reserve(bytes - r.awake)
		r.awake = bytes
	}
}

func (r *Remote) charge(n int64) {
	r.claimed += n
	r.holder.Reserve(n)
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	r.ledger.claimed[Memory] += n
}

// listRoom is what the addresses leave of a small pool, so that the largest list of them still fits (see Routing).
const listRoom = 20_000_000

func (r *Remote) level() (limit, free int64) {
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	limit, free = r.ledger.memory()
	if rest := r.ledger.pool.Limit() - listRoom; rest > 0 && rest < limit {
		rest = max(rest, limit/3)
		return rest, min(free, rest-r.claimed)
	}
	return limit, free
}

func (r *Remote) allows(held, need int64) bool {
	limit, free := r.level()
	allowed := limit == 0 || Allows(Router, limit, free, held, need)
	if !allowed {
		r.refused.Store(true)
	}
	return allowed
}

// HasRefused reports whether Take has ever refused an address. Any goroutine may call it.
func (r *Remote) HasRefused() bool { return r.refused.Load() }

// HasRoom reports whether it is worth asking a router for its addresses again: so many fit, or a good part of the total is free.
func (r *Remote) HasRoom(router string, addresses int) bool {
	limit, free := r.level()
	wanted := min(int64(addresses)*2*locationBytes, limit/lightShare)
	return limit == 0 || Allows(Router, limit, free-wanted, r.routers[router]+wanted, 0)
}

// Limit names the limit in a sentence.
func (r *Remote) Limit() string {
	limit, _ := r.level()
	return Memory.Describe(limit)
}

// Close releases everything. R may be nil.
func (r *Remote) Close() {
	if r == nil {
		return
	}
	r.Note(-r.notes)
	r.SetAwake(0)
	r.charge(-r.holder.Held())
	r.holder.Close()
}
