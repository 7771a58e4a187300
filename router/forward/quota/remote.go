package quota

import (
	"math"
	"strings"
	"sync/atomic"

	"sluice/buffers"
	"sluice/router/base/shrink"
)

// The memory that an address of another interior router takes here, besides its name.
const (
	// AwakeBytes is for an address that is not dormant: the forward.Address, and its entries in the tables.
	AwakeBytes    = 2 << 10
	locationBytes = 256 // for each router that has it
)

// Remote charges the addresses that other interior routers announce to the total Memory. It belongs to one goroutine.
type Remote struct {
	ledger *Ledger
	holder *buffers.Holder
	size   func(key string) int64

	refused atomic.Bool

	routers map[string]int64     // bytes that each router's addresses take
	keys    map[string]remoteKey // the addresses for which size returned more than zero
	maxKeys int                  // peak size of keys, for shrink.Map
	notes   int64                // bytes charged by Note
	awake   int64                // bytes charged by SetAwake
	claimed int64                // bytes of addresses
}

type remoteKey struct {
	routers int32
	bytes   int32
}

// NewRemote returns a Remote without addresses. The function size returns the bytes that an address takes once, in addition
// to the bytes for each router that announces it. The caller must call Close.
func (l *Ledger) NewRemote(size func(key string) int64) *Remote {
	return &Remote{
		ledger: l, holder: l.pool.NewHolder(buffers.Interior, nil), size: size,
		routers: map[string]int64{}, keys: map[string]remoteKey{},
	}
}

func locationCost(key string) int64 { return locationBytes + int64(len(key)) }

// Take charges an address to a router if there is room. An urgent address may use all of the reserve. Take returns the copy
// of the key that it keeps, so a key that does not fit is never copied.
func (r *Remote) Take(router, key string, urgent bool) (kept string, fits bool) {
	k, known := r.keys[key]
	need := locationCost(key)
	held := r.routers[router]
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

// Cost returns the bytes that Take or Put would charge for an address.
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

// Held returns the bytes that the addresses of a router take.
func (r *Remote) Held(router string) int64 { return r.routers[router] }

func (r *Remote) put(router, key string, k remoteKey, need int64) (kept string) {
	key = strings.Clone(key)
	if k.bytes > 0 {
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
	r.routers[router] -= freed + int64(k.bytes)
	if r.routers[router] == 0 {
		delete(r.routers, router)
	}
	k.routers--
	if k.routers > 0 {
		r.keys[key] = k
	} else if k.bytes > 0 {
		delete(r.keys, key)
		r.keys = shrink.Map(r.keys, &r.maxKeys)
		freed += int64(k.bytes)
	}
	r.charge(-freed)
}

// Note charges n bytes for remembering addresses that were left out, or releases them if n is negative. These bytes have a
// limit of their own, so that they do not use up the reserve. Note returns false if they do not fit.
func (r *Remote) Note(n int64) bool {
	if limit, _ := r.level(); n > 0 && r.notes+n > limit/lightShare {
		return false
	}
	r.notes += n
	r.holder.Reserve(n)
	return true
}

// awakeShare divides the pool's limit to give the memory for addresses that are awake (not dormant) although no link uses
// them.
const awakeShare = 16

// MaxAwake returns how many addresses may stay awake although no link uses them. The receiver may be nil.
func (r *Remote) MaxAwake() int {
	if r != nil && r.ledger.noneAwake.Load() {
		return 0
	}
	if r == nil || r.ledger.pool.Limit() == 0 {
		return math.MaxInt
	}
	return int(r.ledger.pool.Limit() / awakeShare / AwakeBytes)
}

// SetAwake sets the number of unused awake addresses whose memory is charged to the pool. They do not count in the total
// Memory, since they can be made dormant. The receiver may be nil.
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

// listRoom is how many bytes of a small pool the addresses leave free, so that the largest routing message with a list of
// addresses still fits.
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

// HasRoom reports whether it is worth asking a router for its addresses again: the given number of them would fit, or a
// good part of the total is free.
func (r *Remote) HasRoom(router string, addresses int) bool {
	limit, free := r.level()
	wanted := min(int64(addresses)*2*locationBytes, limit/lightShare)
	return limit == 0 || Allows(Router, limit, free-wanted, r.routers[router]+wanted, 0)
}

// Limit describes the limit in words, for use in a sentence.
func (r *Remote) Limit() string {
	limit, _ := r.level()
	return Memory.Describe(limit)
}

// Close releases everything. The receiver may be nil.
func (r *Remote) Close() {
	if r == nil {
		return
	}
	r.Note(-r.notes)
	r.SetAwake(0)
	r.charge(-r.holder.Held())
	r.holder.Close()
}
