package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/addressing/filter"
	"sluice/router/internal/addressing/summary"
)

// alternatives are the filters of a destination behind which other routers have receivers. A message
// goes there if one of them matches.
type alternatives struct {
	parts map[*summary.Compiled]struct{} // empty while the destination counts as one without filters
	uses  map[string]alternative         // by key; the nil filter is one while the summary is incomplete

	replica summary.Replica // of an edge link; guarded by the lock of its connection
}

type alternative struct {
	filter *filter.Filter
	parts  int
}

// maxEdgeCompiled bounds the memory of the filters that one edge link has told, in bytes.
const maxEdgeCompiled = 64 << 20

// fewParts is how many parts are cheaper to index again later than to keep while the summary is incomplete.
const fewParts = 4

// SetSummary takes the summary of the router at the other end of an edge link.
func (s *Destination) SetSummary(whole []byte, by *transport.Conn) {
	s.replicate((*summary.Replica).Replace, whole, by)
}

// UpdateSummary takes a change of that summary.
func (s *Destination) UpdateSummary(update []byte, by *transport.Conn) {
	s.replicate((*summary.Replica).Apply, update, by)
}

// replicate compiles outside the lock of the address. Only the link's connection changes s.wants.
func (s *Destination) replicate(apply func(*summary.Replica, []byte, int), encoded []byte, by *transport.Conn) {
	c, before := s.summaryCondition(), s.replicaBytes()
	apply(&c.summary.replica, encoded, s.maxCompiled(before))
	parts, complete := c.summary.replica.Parts()
	s.address.mu.Lock()
	defer s.address.mu.Unlock()
	s.setAlternatives(c, parts, complete, by)
	s.charge(s.replicaBytes() - before)
}

// maxCompiled is how many bytes the summary of an edge link may take, which has so many now. Summaries only save
// traffic, so they get no more once their connection has a quarter of its share, which is twice that of a client.
func (s *Destination) maxCompiled(has int64) int {
	h := s.Link().Conn().Holder()
	switch memory := h.Pool(); {
	case memory.Limit() == 0:
		return maxEdgeCompiled
	case memory.Short():
		return 0
	default:
		return int(min(has+max(h.Room()-memory.Share()*3/2, 0), maxEdgeCompiled))
	}
}

// replicaBytes is the memory of what an edge link has told, whether it is applied or not. It is charged until Gone.
func (s *Destination) replicaBytes() int64 {
	if s.wants == nil || s.wants.summary == nil {
		return 0
	}
	return int64(s.wants.summary.replica.Bytes())
}

// SetFarSummary limits the destination behind hop to messages that match one of the parts, if they are complete.
func (a *Address) SetFarSummary(hop *links.Hop, parts []*summary.Compiled, complete bool) {
	la := a.lock()
	defer la.mu.Unlock()
	if s := la.dests.behind(hop); s != nil && (len(parts) > 0 || s.wants != nil) {
		s.setAlternatives(s.summaryCondition(), parts, complete, nil)
	}
}

// summaryCondition returns the condition of s, or a new one. A summary overrides filters of the link itself.
func (s *Destination) summaryCondition() *condition {
	if s.wants != nil && s.wants.summary != nil {
		return s.wants
	}
	return &condition{summary: new(alternatives)}
}

// setAlternatives makes c the condition of s, and indexes only the filters that come or go.
func (s *Destination) setAlternatives(c *condition, parts []*summary.Compiled, complete bool, by *transport.Conn) {
	a := s.address.held()
	if !a.multicasts() {
		a.subscriber().learnFrom(parts, by)
		return
	}
	indexed := s.wants == c && !s.plain()
	if !complete && (len(parts) <= fewParts || !indexed) {
		parts = nil
	}
	switch {
	case !a.dests.has(s), len(parts) == 0 && s.plain():
		s.wants = c
		c.summary.set(parts, complete, func(*filter.Filter, int) {})
	case indexed && len(parts) > 0:
		changed := false
		c.summary.set(parts, complete, func(f *filter.Filter, n int) { changed = a.dests.selection.count(s, f, n) || changed })
		a.filtersChanged(changed, by)
	default:
		a.dests.unindexFilters(s)
		s.wants = c
		c.summary.set(parts, complete, func(*filter.Filter, int) {})
		a.dests.indexFilters(s)
		a.filtersChanged(true, by)
	}
}

// set replaces the parts, and reports each filter that comes (n = 1) or goes (-1).
func (x *alternatives) set(parts []*summary.Compiled, complete bool, report func(f *filter.Filter, n int)) {
	if len(parts) == 0 {
		x.parts, x.uses = nil, nil
		return
	}
	if x.uses == nil {
		x.uses = map[string]alternative{}
	}
	gone := x.parts
	x.parts = make(map[*summary.Compiled]struct{}, len(parts))
	for _, p := range parts { // first, so that a filter in both the old and the new version of a part stays
		if _, had := gone[p]; !had {
			for f := range p.Filters {
				x.count(f, 1, report)
			}
		}
		x.parts[p] = struct{}{}
		delete(gone, p)
	}
	if _, open := x.uses[keyEverything]; open && complete {
		x.count(nil, -1, report)
	} else if !open && !complete {
		x.count(nil, 1, report)
	}
	for p := range gone {
		for f := range p.Filters {
			x.count(f, -1, report)
		}
	}
}

func (x *alternatives) count(f *filter.Filter, n int, report func(*filter.Filter, int)) {
	u, had := x.uses[f.Key()]
	if !had {
		u.filter = f
		report(f, 1)
	}
	u.parts += n
	x.uses[u.filter.Key()] = u
	if u.parts == 0 {
		delete(x.uses, f.Key())
		report(u.filter, -1)
	}
}

// plain reports whether s has no condition, or a summary that is not applied.
func (s *Destination) plain() bool {
	return s.wants == nil || s.wants.summary != nil && len(s.wants.summary.parts) == 0
}

// filters goes through the alternatives of s, which is not plain.
func (s *Destination) filters(yield func(*filter.Filter) bool) {
	if s.wants.summary == nil {
		yield(s.wants.filter)
		return
	}
	for _, u := range s.wants.summary.uses {
		if !yield(u.filter) {
			return
		}
	}
}

// asksFor reports whether s counts under this key of the demand.
func (s *Destination) asksFor(key string) bool {
	switch {
	case s.plain():
		return key == keyEverything
	case s.wants.summary == nil:
		return key == demandKey(s.wants.filter)
	}
	_, has := s.wants.summary.uses[key]
	return has
}
