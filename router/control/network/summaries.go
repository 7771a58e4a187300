package network

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/address/summary"
	"sluice/router/control/mesh"
	"sluice/router/control/mesh/omitted"
	"sluice/router/forward"
	"sluice/router/forward/quota"
	"sluice/router/wire"
)

// While all its receivers of a multicast address have filters, a router announces a summary of these filters as mobile keys
// of the form summaryPrefix + "ROUTER/CODE/KEY". Routers that do not know such keys see addresses that have no senders. The
// keys are announced with mesh.TreatmentFlood, which no client can cause.
//
// A summary that fits into one key has its base64 encoding as CODE. A longer summary has a key for each part and, while it
// is complete, a key with the number of parts. Releases that do not support parts cannot read these keys, and so send every
// message.
//
// Keys are removed before others are added, here and by the engine. So another router has a subset of the keys of one
// version at any time, and can tell by their number whether it has all of them.
const (
	summaryPrefix = wire.KeySummary
	codePart      = "p."
	codeCount     = "n."
)

const (
	maxAnnouncedBytes = 1 << 20  // of this router's summary keys
	maxCompiledBytes  = 64 << 20 // of the filters of all other routers
	compileAtOnce     = 64 << 10 // bytes of keys in one round, which may take some tens of milliseconds
)

var summaryEncoding = base64.RawURLEncoding

// summaries are owned by Run.
type summaries struct {
	announced      map[string]*localSummary // by address key
	announcedBytes int

	remote      map[summaryOwner]map[string]*summary.Compiled // by code; nil for a count, or a part that is not compiled
	pool        summary.Pool
	maxCompiled int // the limit on the bytes of pool
	charges     summaryCharges
	released    []*summary.Compiled // stay in the pool until the parts that replace them are compiled

	compiledNow int                    // bytes of keys in this round
	deferred    map[summaryID]struct{} // parts that are left to the next round, so that HELLOs go out in between

	// Summaries over budget wait for room.
	unannounced map[string]waitingSummary // by address key
	uncompiled  map[summaryID]int         // bytes needed
}

func newSummaries() summaries {
	return summaries{
		announced: map[string]*localSummary{}, remote: map[summaryOwner]map[string]*summary.Compiled{},
		unannounced: map[string]waitingSummary{}, uncompiled: map[summaryID]int{}, maxCompiled: maxCompiledBytes,
		deferred: map[summaryID]struct{}{},
	}
}

type waitingSummary struct {
	address *forward.Address
	bytes   int
}

type summaryID struct {
	summaryOwner
	code string
}

type summaryOwner struct{ router, key string }

// A localSummary is what this router has announced for one address.
type localSummary struct {
	tracker summary.Tracker
	keys    map[summary.ID]string // the keys of the parts and, under headID, the key of the count or of the whole summary
	bytes   int
}

// headID is an ID that no part has.
const headID summary.ID = 0

// keyChanges maps IDs to the new keys of a localSummary. An empty string removes the key.
type keyChanges map[summary.ID]string

// maySummarize reports whether receivers of the address may have filters, or it stands for a subscription with one.
func maySummarize(a *forward.Address) bool {
	return a.Distribution == forward.Multicast || strings.HasPrefix(a.Key, "M0"+subscription.Prefix)
}

// announceSummary updates the announced summary of the address with this key. a is nil unless the address may have a summary
// and has receivers here.
func (n *Network) announceSummary(now time.Time, key string, a *forward.Address) {
	s := &n.summaries
	local := s.announced[key]
	if local == nil {
		local = new(localSummary)
	}
	var changes keyChanges
	filtered := false
	delete(s.unannounced, key)
	if a != nil {
		form := keyForm{summaryPrefix + n.cfg.Engine.ID + "/", "/" + key, cmp.Or(n.cfg.Engine.MaxKey, quota.MaxKey)}
		others := s.announcedBytes - local.bytes
		needs := 0
		if changes, needs, filtered = local.update(a, form, summariesLimit-others); !n.summaryFits(key, others, needs) {
			s.unannounced[key], changes = waitingSummary{a, needs}, nil
		}
	}
	if changes == nil {
		changes = local.withdraw()
	}
	n.changeKeys(now, local, changes)
	s.announced[key] = local
	if len(local.keys) == 0 {
		delete(s.announced, key)
	}
	if filtered && local.keys[headID] == "" {
		n.unsummarized.Store(key, nil)
	} else if n.Unsummarized(key) {
		n.unsummarized.Delete(key)
	}
}

// A keyForm makes the summary keys of one address.
type keyForm struct {
	prefix, suffix string
	maxBytes       int
}

func (f keyForm) key(code string) string { return f.prefix + code + f.suffix }

// room returns how many bytes of filters fit into a key whose CODE begins with the given prefix.
func (f keyForm) room(code string) int {
	return summaryEncoding.DecodedLen(max(f.maxBytes-len(f.prefix)-len(code)-len(f.suffix), 0))
}

// update returns the changes that bring the keys up to date, and the bytes that all of them then need. Filtered
// says that all receivers have filters.
func (l *localSummary) update(a *forward.Address, form keyForm, room int) (changes keyChanges, needs int, filtered bool) {
	whole, filtered := a.Summary(form.room(""))
	if whole != nil {
		changes = l.withdraw()
		changes[headID] = form.key(summaryEncoding.EncodeToString(whole))
		return changes, len(changes[headID]), true
	}
	if !filtered && len(l.keys) == 0 {
		return nil, 0, false
	}
	scan := l.tracker.Scan(summaryEncoding.DecodedLen(room))
	a.ScanSummary(scan)
	u, _ := scan.Finish(form.room(codePart))
	changes = keyChanges{headID: ""}
	parts := len(l.keys)
	if l.keys[headID] != "" {
		parts--
	}
	for _, c := range u.Changes {
		if len(c.Part) > 0 {
			changes[c.ID], parts = form.key(codePart+summaryEncoding.EncodeToString(c.Part)), parts+1
		} else {
			changes[c.ID], parts = "", parts-1
		}
	}
	if u.Complete {
		changes[headID] = form.key(codeCount + strconv.Itoa(parts))
	}
	needs = l.bytes
	for id, key := range changes {
		needs += len(key) - len(l.keys[id])
	}
	return changes, max(needs, summaryEncoding.EncodedLen(scan.Needs())), scan.Filtered()
}

// withdraw returns the changes that remove all keys.
func (l *localSummary) withdraw() keyChanges {
	l.tracker = summary.Tracker{}
	changes := keyChanges{}
	for id := range l.keys {
		changes[id] = ""
	}
	return changes
}

func (n *Network) changeKeys(now time.Time, l *localSummary, changes keyChanges) {
	before := l.bytes
	for id, key := range changes {
		if old := l.keys[id]; old == key {
			delete(changes, id)
		} else if old != "" {
			l.bytes -= len(old)
			delete(l.keys, id)
			n.engine.Take(now, mesh.LocalRemove{Key: old})
		}
	}
	for id, key := range changes {
		if key == "" {
			continue
		}
		if l.keys == nil {
			l.keys = map[summary.ID]string{}
		}
		l.keys[id] = key
		l.bytes += len(key)
		n.engine.Take(now, mesh.LocalAdd{Key: key, Treatment: mesh.TreatmentFlood})
	}
	n.summaries.announcedBytes += l.bytes - before
}

// announceWaitingSummaries announces summaries that were over budget. It stops at the first that does not fit, so that it
// costs almost nothing at the limit. The next round begins at another summary, because map order is random.
func (n *Network) announceWaitingSummaries(now time.Time) {
	s := &n.summaries
	for key, w := range s.unannounced {
		if !n.summaryFits(key, s.announcedBytes, w.bytes) {
			return
		}
		n.announceSummary(now, key, w.address)
	}
}

// Unsummarized reports whether other routers send every message of the address with this key although
// all receivers here have filters: these are too long, or depend on the time.
func (n *Network) Unsummarized(key string) bool {
	_, is := n.unsummarized.Load(key)
	return is
}

func parseSummaryKey(router, key string) (id summaryID, ok bool) {
	rest, ok := strings.CutPrefix(key, summaryPrefix)
	if ok {
		rest, ok = strings.CutPrefix(rest, router+"/")
	}
	if ok {
		id.code, key, ok = strings.Cut(rest, "/")
	}
	id.summaryOwner = summaryOwner{router, key}
	return id, ok
}

// addSummary compiles a key of another router's summary. It returns false if o is not one.
func (n *Network) addSummary(o mesh.RemoteAdd) bool {
	id, ok := parseSummaryKey(o.Router, o.Key)
	if !ok || o.Treatment != mesh.TreatmentFlood {
		return false
	}
	s := &n.summaries
	if s.remote[id.summaryOwner] == nil {
		s.remote[id.summaryOwner] = map[string]*summary.Compiled{}
		if name, ok := address.ParseKey(id.key); ok && n.dormant.count > 0 { // a dormant address has no summary
			n.cfg.Table.Find(name)
		}
	}
	if s.remote[id.summaryOwner][id.code] == nil {
		s.compile(id)
	}
	n.fresh[id.key] = struct{}{}
	return true
}

// compile charges a part to the budget, or notes that it waits for room.
func (s *summaries) compile(id summaryID) {
	if s.compiledNow >= compileAtOnce {
		s.remote[id.summaryOwner][id.code], s.deferred[id] = nil, struct{}{}
		return
	}
	delete(s.deferred, id)
	s.compiledNow += len(id.code)
	var part *summary.Compiled
	short := 0
	if b, err := summaryEncoding.DecodeString(strings.TrimPrefix(id.code, codePart)); err == nil {
		part, short = s.pool.Compile(b, s.maxCompiled)
	}
	s.charges.count(id.router, part.Bytes())
	s.remote[id.summaryOwner][id.code] = part
	if short > 0 {
		s.uncompiled[id] = short
	} else {
		delete(s.uncompiled, id)
	}
}

// compileWaitingSummaries compiles the parts of other routers' summaries that were deferred or over budget, as far as the
// limits allow. It is called at the end of a round of changes.
func (n *Network) compileWaitingSummaries() {
	s := &n.summaries
	for _, part := range s.released {
		s.pool.Release(part)
	}
	s.released = nil
	for id := range s.deferred {
		if s.compiledNow >= compileAtOnce {
			break
		}
		s.compile(id)
		n.fresh[id.key] = struct{}{}
	}
	for id, bytes := range s.uncompiled {
		if s.pool.Bytes()+bytes > s.maxCompiled || s.compiledNow >= compileAtOnce {
			break
		}
		s.compile(id)
		n.fresh[id.key] = struct{}{}
	}
	if s.compiledNow >= compileAtOnce {
		n.poke()
	}
	s.compiledNow = 0
}

func (s *summaries) omitted() (groups []omitted.Group) {
	if n := len(s.unannounced); n > 0 {
		limit := fmt.Sprintf("%d MiB of announced filters", maxAnnouncedBytes>>20)
		groups = append(groups, omitted.Group{Kind: omitted.LocalSummaries, Count: n, Limit: limit})
	}
	if len(s.uncompiled) > 0 {
		owners := map[summaryOwner]bool{}
		for id := range s.uncompiled {
			owners[id.summaryOwner] = true
		}
		limit := fmt.Sprintf("%d MiB of other routers' filters", s.maxCompiled>>20)
		groups = append(groups, omitted.Group{Kind: omitted.RemoteSummaries, Count: len(owners), Limit: limit})
	}
	return groups
}

func (n *Network) removeSummary(o mesh.RemoteRemove) {
	id, ok := parseSummaryKey(o.Router, o.Key)
	s := &n.summaries
	keys := s.remote[id.summaryOwner]
	part, known := keys[id.code]
	if !ok || !known {
		return
	}
	s.released = append(s.released, part)
	s.charges.count(id.router, -part.Bytes())
	delete(s.uncompiled, id)
	delete(s.deferred, id)
	delete(keys, id.code)
	if len(keys) == 0 {
		delete(s.remote, id.summaryOwner)
	}
	n.fresh[id.key] = struct{}{}
}

// of returns the compiled parts of the routers' summaries for an address. If complete is false, one of the routers may want
// every message.
func (s *summaries) of(key string, routers []string) (parts []*summary.Compiled, complete bool) {
	complete = len(routers) > 0
	for _, router := range routers {
		keys := s.remote[summaryOwner{router, key}]
		compiled := 0
		whole := false
		for code, part := range keys {
			if part != nil {
				parts = append(parts, part)
				compiled = compiled + 1
				whole = whole || !strings.HasPrefix(code, codePart)
			}
		}
		if whole {
			complete = complete && len(keys) == 1
		} else {
			_, counted := keys[codeCount+strconv.Itoa(compiled)]
			complete = complete && counted && compiled > 0 && len(keys) == compiled+1
		}
	}
	return parts, complete
}
