package mesh

import (
	"hash/maphash"
	"slices"
	"strings"

	"sluice/router/forward/quota"
)

// SetBudget makes the engine also limit the memory for the addresses of other routers. It is called before the first event.
// The function use reports how an address is used at this router.
func (e *Engine) SetBudget(b *quota.Remote, use func(key string) quota.Use) {
	e.budget = b
	e.useOf = use
}

// Totals returns the usage and the limit of three quantities: the number of this router's keys, their bytes, and the number
// of keys of all other routers. The limits are for admitting receivers, so they are low enough for every router in the mesh.
func (e *Engine) Totals() (used, limit [3]int64) {
	a := &e.mobile
	own := e.cfg.MaxAddresses
	others := e.cfg.MaxKeys
	if e.HasSmallRouters() {
		own = min(own, smallAddresses)
		others = min(others, smallKeys)
	}
	return [...]int64{int64(len(a.keys) + len(a.add) - len(a.del)), int64(a.bytes), int64(e.keys)},
		[...]int64{int64(own), int64(e.cfg.MaxMessage - envelopeSize), int64(others)}
}

// A size says whether a router supports large address tables and compact deltas, according to the RAs of its present
// incarnation.
type size uint8

const (
	sizeUnknown size = iota
	sizeSmall
	sizeLarge
)

// A mesh with Qpid Dispatch stays within these limits, which apply to the keys of one router and to the keys of all routers.
const (
	smallAddresses = 131072
	smallKeys      = 1 << 20
)

// HasSmallRouters reports whether there is a path to a router of Qpid Dispatch.
func (e *Engine) HasSmallRouters() bool {
	return slices.ContainsFunc(e.sorted, func(r *router) bool { return r.size == sizeSmall && r.reachable })
}

// Want is the event that an address has got its first sender here. If the address was left out for lack of memory, it
// displaces other keys or uses the reserve. So clients with few addresses stay reachable, even if another client of their
// router has very many.
type Want struct{ Key string }

func (Want) event() {}

// digestBytes is the memory charged for the digest of a key that was left out for lack of memory. The digest is enough to
// recognize the key.
const digestBytes = 32

var digestSeed = maphash.MakeSeed()

func digest(key string) uint64 { return maphash.String(digestSeed, key) }

// fitsTotal reports whether r may have another key within MaxKeys.
func (e *Engine) fitsTotal(r *router) bool {
	return quota.Allows(quota.Mesh, int64(e.cfg.MaxKeys), int64(e.cfg.MaxKeys-e.keys), int64(len(r.mobile.keys)), 1)
}

// store charges a new key of r to the budget and returns a copy of it. If the key does not fit, store remembers that it is
// left out.
func (e *Engine) store(r *router, key string, treatment int, failed *failedSearches) (kept string, fits bool) {
	if e.budget == nil {
		return strings.Clone(key), true
	}
	// Edge routers, link routes and the keys by which routers offer features stand for many clients.
	urgent := key[0] != 'M' || (treatment == TreatmentFlood && len(r.mobile.keys) < fewAddresses)
	if kept, fits = e.budget.Take(r.id, key, urgent); !fits {
		kept, fits = e.makeRoom(r, key, failed)
	}
	if fits {
		e.forgetDigest(r, key)
	} else {
		e.remember(r, key, treatment)
	}
	return kept, fits
}

// remember keeps the digest of a key that is left out. If there is no memory for it, it replaces another digest, because a
// client with few addresses may come after a client that has used up the budget.
func (e *Engine) remember(r *router, key string, treatment int) {
	a, d := &r.mobile, digest(key)
	if _, known := a.digests[d]; !known && !e.budget.Note(digestBytes) {
		if len(a.digests) == 0 {
			return
		}
		for other := range a.digests {
			delete(a.digests, other)
			break
		}
	}
	if a.digests == nil {
		a.digests = map[uint64]int8{}
	}
	a.digests[d] = int8(treatment)
}

func (e *Engine) forgetDigest(r *router, key string) {
	a := &r.mobile
	if len(a.digests) == 0 {
		return
	}
	d := digest(key)
	if _, known := a.digests[d]; known {
		delete(a.digests, d)
		e.budget.Note(-digestBytes)
	}
	if len(a.digests) == 0 {
		a.digests = nil // a map never shrinks
	}
}

func (e *Engine) forgetDigests(r *router) {
	if n := len(r.mobile.digests); n > 0 {
		e.budget.Note(-int64(n) * digestBytes)
	}
	r.mobile.digests = nil
}

func (e *Engine) releaseKey(r *router, key string) {
	e.keys--
	if e.budget != nil {
		e.budget.Release(r.id, key)
	}
}

func (e *Engine) want(key string) {
	if !announced(key) || !e.validKey(key) {
		return
	}
	d := digest(key)
	treatment, found := e.mobile.keys[key]
	for _, r := range e.sorted {
		if hint, leftOut := r.mobile.digests[d]; leftOut {
			r.mobile.missing = max(r.mobile.missing-1, 0) // addKeys counts it again if it still does not fit
			e.addKeys(r, []string{key}, &MAU{Hints: []int{int(hint)}}, 0)
		}
		if hint, known := r.mobile.keys[key]; known {
			treatment = hint
			found = true
		}
	}
	if found && treatment != TreatmentMulticast {
		return
	}
	for _, r := range e.sorted { // if not even the digest was kept, only a router's full list shows whether it has the key
		a := &r.mobile
		if _, known := a.keys[key]; !known && a.noMemory && a.missing > len(a.digests) {
			a.wanted = true
		}
	}
}
