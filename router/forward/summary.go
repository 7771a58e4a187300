package forward

import (
	"slices"
	"strings"

	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/internal/filter"
)

// A summary is the OR of the filters of all receivers behind a router. Other routers apply it before
// they send, so unwanted messages stay at their ingress. Without one they send everything, which is
// always correct: the last router decides.

// Limits of the summary of one edge link.
const (
	maxEdgeSummary  = 8 << 10 // encoded bytes
	maxEdgeCompiled = 1 << 20 // bytes of memory
)

// filterDemand counts the destinations by filter, so that a summary costs its own length, however
// many receivers there are.
type filterDemand struct {
	uses   map[string]filterUse         // by key, which is empty for those that want everything
	bySide map[*links.Side]*Destination // the link over each edge connection
}

type filterUse struct {
	filter *filter.Filter
	all    int
	public int // of them, those that this router announces to the mesh
}

var everything = []*filter.Filter{nil}

// alternatives are the filters of s, sorted by key.
func (s *Destination) alternatives() []*filter.Filter {
	if s.wants == nil {
		return everything
	}
	return s.wants.filters
}

// count counts a destination that comes (n = 1) or goes (-1), and reports whether a summary may have changed.
func (x *filterDemand) count(s *Destination, n int) (changed bool) {
	if x.uses == nil {
		x.uses, x.bySide = map[string]filterUse{}, map[*links.Side]*Destination{}
	}
	if n > 0 && s.side != nil && !s.far() {
		x.bySide[s.side] = s
	} else if x.bySide[s.side] == s {
		delete(x.bySide, s.side)
	}
	for _, f := range s.alternatives() {
		before := x.uses[f.Key()]
		u := filterUse{f, before.all + n, before.public}
		if !s.far() && !s.private {
			u.public += n
		}
		// The second use matters to the side of the first.
		changed = changed || min(before.all, u.all) < 2 || (before.public == 0) != (u.public == 0)
		if x.uses[f.Key()] = u; u.all == 0 {
			delete(x.uses, f.Key())
		}
	}
	return changed
}

// summarize encodes the filters that count. Filtered says that nobody wants everything; the summary
// is nil even so if it would be too long or depend on the time.
func (a *Address) summarize(maxBytes int, counts func(filterUse) bool) (summary []byte, filtered bool) {
	if a.selection == nil || a.multicast == nil || a.wantsAll() {
		return nil, false
	}
	uses := a.selection.demand.uses
	if u, ok := uses[""]; ok && counts(u) {
		return nil, false
	}
	var filters []*filter.Filter
	size := 0
	for key, u := range uses {
		if !counts(u) {
			continue
		}
		if size += len(key); size > maxBytes || u.filter.UsesTime() {
			return nil, true
		}
		filters = append(filters, u.filter)
	}
	if len(filters) == 0 {
		return nil, false
	}
	if summary = filter.AppendSummary(nil, filters); len(summary) > maxBytes {
		return nil, true
	}
	return summary, true
}

// wantsAll reports whether messages are needed here that no destination selects.
func (a *Address) wantsAll() bool { return a.Spreads() }

// Summary returns the summary of the receivers at this router and its edge routers; nil if there is
// none. Filtered says that they all have filters.
func (a *Address) Summary(maxBytes int) (summary []byte, filtered bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.summarize(maxBytes, func(u filterUse) bool { return u.public > 0 })
}

// SummaryFor implements links.Summarizer. It leaves out the receivers on the link's own side.
func (a *Address) SummaryFor(r *links.Receiver, maxBytes int) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.topic.subscribed(r.Peer().Side) {
		return nil
	}
	summary, _ := a.summarize(min(maxBytes, maxEdgeSummary), func(u filterUse) bool {
		own := a.selection.demand.bySide[r.Peer().Side]
		if own == nil || u.all > 1 {
			return true
		}
		_, found := slices.BinarySearchFunc(own.alternatives(), u.filter, compareFilters)
		return !found
	})
	return summary
}

// summaryChanged notifies the edge links and the mesh, which ask for their summaries later.
func (a *Address) summaryChanged(by *transport.Conn) {
	if a.selection == nil || a.multicast == nil {
		return
	}
	for r := range a.senders.all {
		a.sendSummary(r, by)
	}
	if a.hooks.Receivers != nil && a.hooks.Beyond == nil && a.dests.public > 0 {
		a.hooks.Receivers(a, true)
	}
}

func (a *Address) sendSummary(r *links.Receiver, by *transport.Conn) {
	if a.selection != nil && a.multicast != nil && r.TakesSummary() {
		r.SummaryChanged(by)
	}
}

// SetSummary takes the summary of the router at the other end of an edge link.
func (s *Destination) SetSummary(summary []byte, by *transport.Conn) {
	filters, err := filter.DecodeSummary(summary, maxEdgeCompiled)
	if err != nil || buffers.Short() {
		filters = nil
	}
	s.address.mu.Lock()
	defer s.address.mu.Unlock()
	s.setAlternatives(filters, by)
}

// SetFarFilters limits the destination behind hop to messages that match one of the filters; none
// lifts the limit. It takes the slice.
func (a *Address) SetFarFilters(hop *links.Hop, filters []*filter.Filter) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.dests.behind(hop); s != nil {
		s.setAlternatives(filters, nil)
	}
}

func (s *Destination) setAlternatives(filters []*filter.Filter, by *transport.Conn) {
	var wants *condition
	if len(filters) == 0 {
		filters = everything
	} else {
		slices.SortFunc(filters, compareFilters)
		filters = slices.CompactFunc(filters, sameFilter)
		wants = &condition{filters: filters, summary: true}
	}
	switch a := s.address; {
	case a.multicast == nil, slices.EqualFunc(filters, s.alternatives(), sameFilter):
	case !a.dests.has(s):
		s.wants = wants
	default:
		a.unindexFilters(s)
		s.wants = wants
		a.indexFilters(s)
		a.filtersChanged(true, by)
	}
}

func compareFilters(f, g *filter.Filter) int { return strings.Compare(f.Key(), g.Key()) }

func sameFilter(f, g *filter.Filter) bool { return f.Key() == g.Key() }
