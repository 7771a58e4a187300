package network

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/router/control/internal/omitted"
	"sluice/router/control/mesh"
	"sluice/router/forward"
	"sluice/router/internal/filter"
)

// While all its receivers of a multicast address have filters, a router announces their summary as
// the mobile key summaryPrefix + "ROUTER/SUMMARY/KEY". Routers that do not know it see an address to
// which nobody sends. Like announcement, it has a treatment that no client can cause.
const summaryPrefix = announcement + "f/"

const (
	maxSummaryKey     = 4096     // bytes; the default of mesh.Config.MaxKey in every release
	maxAnnouncedBytes = 1 << 20  // of this router's summary keys
	maxCompiledBytes  = 16 << 20 // of the filters of all other routers
)

var summaryEncoding = base64.RawURLEncoding

// summaries are owned by Run.
type summaries struct {
	announced      map[string]string // this router's summary keys, by address key
	announcedBytes int
	remote         map[summaryOwner][]remoteSummary // one each, except during a change
	compiledBytes  int

	// Summaries over budget wait for room.
	unannounced map[string]waitingSummary // by address key
	uncompiled  map[summaryID]int         // bytes needed
}

func newSummaries() summaries {
	return summaries{
		announced: map[string]string{}, remote: map[summaryOwner][]remoteSummary{},
		unannounced: map[string]waitingSummary{}, uncompiled: map[summaryID]int{},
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

type remoteSummary struct {
	code    string
	filters []*filter.Filter // nil if it is unreadable or over budget
	bytes   int
}

// announceSummary updates the summary of the address with this key. A is nil unless it is a
// multicast address with receivers here.
func (n *Network) announceSummary(now time.Time, key string, a *forward.Address) {
	s := &n.summaries
	old, next, withheld := s.announced[key], "", false
	if a != nil {
		prefix := summaryPrefix + n.cfg.Engine.ID + "/"
		room := cmp.Or(n.cfg.Engine.MaxKey, maxSummaryKey)
		summary, filtered := a.Summary(summaryEncoding.DecodedLen(max(room-len(prefix)-1-len(key), 0)))
		if summary != nil {
			next = prefix + summaryEncoding.EncodeToString(summary) + "/" + key
		}
		withheld = filtered && summary == nil
	}
	delete(s.unannounced, key)
	if s.announcedBytes-len(old)+len(next) > maxAnnouncedBytes {
		s.unannounced[key] = waitingSummary{a, len(next)}
		next, withheld = "", true
	}
	if withheld {
		n.unsummarized.Store(key, nil)
	} else if n.Unsummarized(key) {
		n.unsummarized.Delete(key)
	}
	if next == old {
		return
	}
	s.announcedBytes += len(next) - len(old)
	if old != "" {
		delete(s.announced, key)
		n.engine.Take(now, mesh.LocalRemove{Key: old})
	}
	if next != "" {
		s.announced[key] = next
		n.engine.Take(now, mesh.LocalAdd{Key: next, Treatment: mesh.TreatmentFlood})
	}
}

// announceWaitingSummaries announces summaries that were over budget. It stops at the first that does not fit, so that
// it costs nothing at the limit; the next round begins with another.
func (n *Network) announceWaitingSummaries(now time.Time) {
	s := &n.summaries
	for key, w := range s.unannounced {
		if s.announcedBytes+w.bytes > maxAnnouncedBytes {
			return
		}
		n.announceSummary(now, key, w.address)
	}
}

// Unsummarized reports whether other routers send every message of the address with this key although
// all receivers here have filters: these are too long together, or depend on the time.
func (n *Network) Unsummarized(key string) bool {
	_, is := n.unsummarized.Load(key)
	return is
}

func parseSummaryKey(router, key string) (owner summaryOwner, code string, ok bool) {
	rest, ok := strings.CutPrefix(key, summaryPrefix)
	if ok {
		rest, ok = strings.CutPrefix(rest, router+"/")
	}
	if ok {
		code, key, ok = strings.Cut(rest, "/")
	}
	return summaryOwner{router, key}, code, ok
}

// addSummary compiles another router's summary. It returns false if o is not one.
func (n *Network) addSummary(o mesh.RemoteAdd) bool {
	owner, code, ok := parseSummaryKey(o.Router, o.Key)
	if !ok || o.Treatment != mesh.TreatmentFlood {
		return false
	}
	s := &n.summaries
	s.remote[owner] = append(s.remote[owner], s.compile(summaryID{owner, code}))
	n.fresh[owner.key] = struct{}{}
	return true
}

// compile charges a summary to the budget, or notes that it waits for room.
func (s *summaries) compile(id summaryID) remoteSummary {
	compiled := remoteSummary{code: id.code}
	if b, err := summaryEncoding.DecodeString(id.code); err == nil {
		if filters, err := filter.DecodeSummary(b, maxCompiledBytes); err == nil {
			compiled.filters = filters
		}
	}
	for _, f := range compiled.filters {
		compiled.bytes += f.Size()
	}
	if s.compiledBytes+compiled.bytes > maxCompiledBytes {
		s.uncompiled[id] = compiled.bytes
		return remoteSummary{code: id.code}
	}
	delete(s.uncompiled, id)
	s.compiledBytes += compiled.bytes
	return compiled
}

// compileWaitingSummaries is like announceWaitingSummaries, for those of other routers.
func (n *Network) compileWaitingSummaries() {
	s := &n.summaries
	for id, bytes := range s.uncompiled {
		if s.compiledBytes+bytes > maxCompiledBytes {
			return
		}
		s.remote[id.summaryOwner][s.index(id)] = s.compile(id)
		n.fresh[id.key] = struct{}{}
	}
}

// index returns the place of a summary among those of its owner, or -1.
func (s *summaries) index(id summaryID) int {
	return slices.IndexFunc(s.remote[id.summaryOwner], func(r remoteSummary) bool { return r.code == id.code })
}

func (s *summaries) omitted() (groups []omitted.Group) {
	if n := len(s.unannounced); n > 0 {
		limit := fmt.Sprintf("%d MiB of announced filters", maxAnnouncedBytes>>20)
		groups = append(groups, omitted.Group{Kind: omitted.LocalSummaries, Count: n, Limit: limit})
	}
	if n := len(s.uncompiled); n > 0 {
		limit := fmt.Sprintf("%d MiB of other routers' filters", maxCompiledBytes>>20)
		groups = append(groups, omitted.Group{Kind: omitted.RemoteSummaries, Count: n, Limit: limit})
	}
	return groups
}

func (n *Network) removeSummary(o mesh.RemoteRemove) {
	owner, code, ok := parseSummaryKey(o.Router, o.Key)
	if !ok {
		return
	}
	s, id := &n.summaries, summaryID{owner, code}
	list, i := s.remote[owner], s.index(id)
	if i < 0 {
		return
	}
	delete(s.uncompiled, id)
	s.compiledBytes -= list[i].bytes
	if s.remote[owner] = slices.Delete(list, i, i+1); len(list) == 1 {
		delete(s.remote, owner)
	}
	n.fresh[owner.key] = struct{}{}
}

// of returns the OR of the routers' summaries for an address; nil if one of them may want everything.
func (s *summaries) of(key string, routers []string) (filters []*filter.Filter) {
	for _, router := range routers {
		list := s.remote[summaryOwner{router, key}]
		if len(list) != 1 || len(list[0].filters) == 0 {
			return nil
		}
		filters = append(filters, list[0].filters...)
	}
	return filters
}
