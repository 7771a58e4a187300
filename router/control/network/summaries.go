package network

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"
	"time"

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
		room := min(cmp.Or(n.cfg.Engine.MaxKey, maxSummaryKey), maxAnnouncedBytes-s.announcedBytes+len(old))
		summary, filtered := a.Summary(summaryEncoding.DecodedLen(max(room-len(prefix)-1-len(key), 0)))
		if summary != nil {
			next = prefix + summaryEncoding.EncodeToString(summary) + "/" + key
		}
		withheld = filtered && summary == nil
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
	s, added := &n.summaries, remoteSummary{code: code}
	if b, err := summaryEncoding.DecodeString(code); err == nil {
		if filters, err := filter.DecodeSummary(b, maxCompiledBytes-s.compiledBytes); err == nil {
			added.filters = filters
		}
	}
	for _, f := range added.filters {
		added.bytes += f.Size()
	}
	s.compiledBytes += added.bytes
	s.remote[owner] = append(s.remote[owner], added)
	n.fresh[owner.key] = struct{}{}
	return true
}

func (n *Network) removeSummary(o mesh.RemoteRemove) {
	owner, code, ok := parseSummaryKey(o.Router, o.Key)
	if !ok {
		return
	}
	s := &n.summaries
	list := s.remote[owner]
	i := slices.IndexFunc(list, func(r remoteSummary) bool { return r.code == code })
	if i < 0 {
		return
	}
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
