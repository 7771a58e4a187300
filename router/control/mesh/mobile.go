package mesh

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// remoteAddresses is what another router has told of its mobile addresses.
//
// The data plane hears of them only while they are exposed: there is a path, and after the path was found the router has
// confirmed that they are current. What was learnt before is kept meanwhile.
type remoteAddresses struct {
	keys map[string]int // treatment by key
	seq  int64          // mobile_seq up to which keys is complete
	told int64          // highest mobile_seq that it has mentioned

	missing  int             // keys up to seq that are not in keys for lack of room
	limit    string          // that has kept one out last
	noMemory bool            // which is that of the budget
	digests  map[uint64]int8 // treatment of those that lack memory, by digest
	refetch  request         // for them; its want is unused
	wanted   bool            // a sender here may wait for one of them
	omitted  Omitted         // is told of them; may be nil

	confirmed  time.Time // when the router last said that seq is its last; zero: not since there was no path
	exposed    bool
	deltasFrom time.Time // until then only an absolute MAU is believed
}

// mau takes a MAU of r.
func (e *Engine) mau(r *router, m *MAU, from uint64) {
	e.heard(r)
	a := &r.mobile
	switch {
	case m.MobileSeq < a.seq, m.MobileSeq == a.seq && !m.Absolute:
		return // an old one
	case m.Absolute:
		e.replace(r, m, from)
		a.deltasFrom = time.Time{}
	case m.MobileSeq == a.seq+1 && !e.now.Before(a.deltasFrom):
		for _, key := range m.Del {
			e.removeKey(r, key)
		}
		e.addKeys(r, m.Add, m, from)
	default:
		// A gap: what came between may never come. Nothing is applied, since a later number would hide the loss.
		if !r.mar.want {
			e.ask(&r.mar)
		}
		a.told = max(a.told, m.MobileSeq)
		return
	}
	a.seq = m.MobileSeq
	a.told = max(a.told, a.seq)
	if a.seq >= a.told {
		r.mar.want = false
		e.current(r)
	}
}

// replace makes the keys of r those that an absolute MAU lists.
func (e *Engine) replace(r *router, m *MAU, from uint64) {
	gone := maps.Clone(r.mobile.keys) // which may be far fewer than are listed
	listed := 0
	for _, key := range m.Exist {
		if delete(gone, key); e.validKey(key) {
			listed++
		}
	}
	for _, key := range sortedKeys(gone) {
		e.removeKey(r, key)
	}
	a := &r.mobile
	a.missing, a.refetch.tries, a.wanted = 0, 0, false
	e.forgetDigests(r)
	defer a.takeOmitted()() // afterwards, so that a key which is still omitted is never forgotten
	e.addKeys(r, m.Exist, m, from)
	a.missing = min(a.missing, listed-len(a.keys)) // a key that was displaced before its turn has been counted too often
}

func (e *Engine) validKey(key string) bool { return key != "" && len(key) <= e.cfg.MaxKey }

// maxAddress is the length of the longest address that fits a key, after its class and phase.
func (e *Engine) maxAddress() int { return e.cfg.MaxKey - len("M0") }

// addKeys adds the keys of a MAU.
func (e *Engine) addKeys(r *router, keys []string, m *MAU, from uint64) {
	a := &r.mobile
	if a.keys == nil {
		a.keys = map[string]int{}
	}
	var long, beyond, beyondAll, noMemory int // keys that are left out
	var failed failedSearches
	for i, key := range keys {
		hint, known := a.keys[key]
		if known && hint == m.Hint(i) {
			continue
		}
		if known {
			key = strings.Clone(key) // see borrowedText
		} else {
			switch {
			case key == "":
				continue // which is no address
			case len(key) > e.cfg.MaxKey:
				long++
				continue
			case len(a.keys) >= e.cfg.MaxAddresses:
				beyond++
				e.noteOmitted(r, key)
				continue
			case !e.fitsTotal(r):
				beyondAll++
				e.noteOmitted(r, key)
				continue
			}
			kept, fits := e.store(r, key, m.Hint(i), &failed)
			if !fits {
				noMemory++
				e.noteOmitted(r, key)
				continue
			}
			key = kept
			a.forgetOmitted(key)
			e.keys++
		}
		a.keys[key] = m.Hint(i)
		if a.exposed && (!known || standInChanged(hint, m.Hint(i)) || !m.Absolute && redistributed(hint, m.Hint(i))) {
			e.emit(RemoteAdd{Router: r.id, Key: key, Treatment: m.Hint(i)})
		}
	}
	if n := beyond + beyondAll; n > 0 {
		a.missing, a.limit, a.noMemory = a.missing+n, e.remoteLimit(r), false
	}
	if noMemory > 0 {
		a.missing, a.limit, a.noMemory = a.missing+noMemory, e.budget.Limit(), true
	}
	leftOut := func(n int, why string, limit any) {
		if n == 0 {
			return
		}
		addresses := "addresses"
		if n == 1 {
			addresses = "address"
		}
		e.notice(NoticeLimit, r.id, from, "this router sends no messages to %d %s of router %q, because "+why, n, addresses, r.id, limit)
	}
	leftOut(long, "an address must not have more than %d bytes", e.maxAddress())
	leftOut(beyond, "a router must not have more than %d addresses", e.cfg.MaxAddresses)
	leftOut(beyondAll, "all routers together must not have more than %d addresses", e.cfg.MaxKeys)
	leftOut(noMemory, "it has reached its limit of %s; raise its memoryLimit", a.limit)
}

// redistributed reports whether the treatment of an address has changed from one distribution to another.
func redistributed(from, to int) bool {
	distributes := func(t int) bool { return t == TreatmentMulticast || t == TreatmentClosest || t == TreatmentBalanced }
	return from != to && distributes(from) && distributes(to)
}

// standInChanged reports whether an address has become a stand-in, or has stopped being one.
func standInChanged(from, to int) bool { return (from == TreatmentStandIn) != (to == TreatmentStandIn) }

func (e *Engine) removeKey(r *router, key string) {
	if _, known := r.mobile.keys[key]; !known {
		if wasLeftOut := e.validKey(key); wasLeftOut {
			r.mobile.missing = max(r.mobile.missing-1, 0)
			e.forgetDigest(r, key)
			r.mobile.withdrawOmitted(key)
		}
		return
	}
	key = strings.Clone(key) // see borrowedText
	delete(r.mobile.keys, key)
	e.releaseKey(r, key)
	if r.mobile.exposed {
		e.emit(RemoteRemove{Router: r.id, Key: key})
	}
}

// current notes that what is known of the addresses of r is what r has, and shows them to the data plane.
func (e *Engine) current(r *router) {
	a := &r.mobile
	a.confirmed = e.now
	if a.exposed || !r.reachable {
		return
	}
	a.exposed = true
	for _, key := range sortedKeys(a.keys) {
		e.emit(RemoteAdd{Router: r.id, Key: key, Treatment: a.keys[key]})
	}
}

// hide takes the addresses of r away from the data plane.
func (e *Engine) hide(r *router) {
	a := &r.mobile
	if a.exposed {
		for _, key := range sortedKeys(a.keys) {
			e.emit(RemoteRemove{Router: r.id, Key: key})
		}
	}
	a.exposed, a.confirmed = false, time.Time{}
	e.excuseAll(r)
}

func sortedKeys(m map[string]int) []string {
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// mar answers a MAR of r that came on l: with all addresses, or with an RA if the asker knows them, so that it need not
// wait for the next one to be sure.
func (e *Engine) mar(r *router, m *MAR, l *link) {
	e.heard(r)
	switch {
	case m.HaveSeq >= e.mobile.seq:
		e.sendTo(r.id, routingEndpoint, e.ownRA(), l)
		return
	case r.answered == e.mobile.seq && e.now.Before(r.answeredAt.Add(answerSpacing)):
		return
	}
	r.answered, r.answeredAt = e.mobile.seq, e.now
	keys, hints := e.mobile.list()
	e.sendTo(r.id, mobileEndpoint, &MAU{ID: e.cfg.ID, MobileSeq: e.mobile.seq, Absolute: true, Exist: keys, Hints: hints}, l)
}

// announcedClasses are the first letters of the keys that are told to other routers.
const announcedClasses = "MCDEFH"

func announced(key string) bool { return key != "" && strings.IndexByte(announcedClasses, key[0]) >= 0 }
