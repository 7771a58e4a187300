package forward

import (
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/addressing/filter"
)

// A selection indexes the destinations of an address by their filters. It exists while one of them
// has a filter, and is guarded by the lock of the address.
type selection struct {
	filterIndex
	demand    filterDemand
	evaluated uint64 // messages
}

// A filterIndex has each destination in one of its parts. A copy is a snapshot.
type filterIndex struct {
	filtered, plain *filter.Set[*Destination]
	slow            *filter.Set[*Destination] // in place of filtered for some (filter_slow.go)
	slowDests       *filter.Set[*Destination] // these, once each and without filters
}

// A condition says which messages a destination wants.
type condition struct {
	filter  *filter.Filter // of a receiver; nil with no-local alone
	summary *alternatives  // of other routers; nil for a receiver
	noLocal bool
	failed  bool // the filter was too costly, and the link is closing
	slow    bool // its filters are in filterIndex.slow

	matched uint64
	since   uint64 // selection.evaluated when the destination joined
}

// indexBytes is about what a filter needs in a selection, besides its own size.
const indexBytes = 512

// AppliesFilters reports whether receivers of the address may have filters.
func (a *Address) AppliesFilters() bool { return a.multicasts() || a.replies != nil }

// NewFilteredSender is NewSender for a receiver that wants only some messages.
func (a *Address) NewFilteredSender(attach *frames.Attach, b links.Budgets, p *links.Peer, info links.Info, want filter.Request) *links.Sender {
	s := a.newLink(attach, b, p, info)
	if want.Filter != nil || want.NoLocal {
		s.wants = &condition{filter: want.Filter, noLocal: want.NoLocal}
	}
	return s.Link()
}

// indexFilters enters s, which is among the destinations. Like unindexFilters, it reports whether a
// summary may have changed, and is followed by filtersChanged.
func (p *destinations) indexFilters(s *Destination) (changed bool) {
	switch {
	case p.selection != nil:
		return p.selection.add(s)
	case s.plain():
		return false
	}
	p.selection = new(selection)
	for _, each := range p.list {
		p.selection.add(each)
	}
	return true
}

func (p *destinations) unindexFilters(s *Destination) (changed bool) {
	return p.selection != nil && p.selection.remove(s)
}

func (a lockedAddress) filtersChanged(summary bool, by *transport.Conn) {
	if summary || a.dests.selection == nil && len(a.dests.list) <= plainForAll {
		a.summaryChanged(by)
	}
	if a.dests.selection != nil && a.dests.selection.filtered.Len()+a.dests.selection.slow.Len() == 0 {
		a.dests.selection = nil
	}
	if s := a.subscriber(); s != nil {
		s.selects.Store(a.dests.selection != nil)
	}
}

func (x *selection) add(s *Destination) (changed bool) {
	if c := s.wants; c != nil {
		c.since, c.matched = x.evaluated, 0
	}
	return x.countAll(s, 1)
}

func (x *selection) remove(s *Destination) (changed bool) {
	changed = x.countAll(s, -1)
	if c := s.wants; c != nil && c.slow {
		c.slow, x.slowDests = false, x.slowDests.Without(nil, s)
	}
	return changed
}

// countAll counts a destination that comes (n = 1) or goes (-1).
func (x *selection) countAll(s *Destination, n int) (changed bool) {
	x.demand.track(s, n)
	if s.plain() {
		x.plain = changeSet(x.plain, nil, s, n)
		return x.demand.count(nil, s.announced(), n)
	}
	for f := range s.filters {
		changed = x.count(s, f, n) || changed
	}
	return changed
}

// count is the same for one of its filters.
func (x *selection) count(s *Destination, f *filter.Filter, n int) (changed bool) {
	x.index(s, f, n)
	bytes := indexBytes
	if s.wants.summary == nil { // else see replicaBytes
		bytes += f.Size()
	}
	s.charge(int64(n * bytes))
	return x.demand.count(f, s.announced(), n)
}

func (x *filterIndex) index(s *Destination, f *filter.Filter, n int) {
	if s.wants.slow {
		x.slow = changeSet(x.slow, f, s, n)
	} else {
		x.filtered = changeSet(x.filtered, f, s, n)
	}
}

func changeSet[T comparable](set *filter.Set[T], f *filter.Filter, s T, n int) *filter.Set[T] {
	if n > 0 {
		return set.With(f, s)
	}
	return set.Without(f, s)
}

// announced reports whether the mesh hears of s from this router.
func (s *Destination) announced() bool { return !s.isRemote() && !s.private }

// charge counts the filters or the subscription of a link as memory of its connection.
func (s *Destination) charge(bytes int64) {
	if l := s.Link(); l != nil && bytes != 0 {
		l.Conn().Holder().Charge(bytes)
	}
}

// A FilteredReceiver is what management shows of a receiver with a filter or no-local.
type FilteredReceiver struct {
	Link    *links.Sender
	Filter  *filter.Filter
	NoLocal bool
	// Matched and Unmatched count the messages that have reached this router since the link attached.
	Matched, Unmatched uint64
}

// FilteredReceivers lists those that are attached to this router.
func (a *Address) FilteredReceivers() (list []FilteredReceiver) {
	la := a.lock()
	defer la.mu.Unlock()
	if la.dests.selection == nil {
		return nil
	}
	for _, s := range la.dests.list {
		if c := s.wants; c != nil && c.summary == nil {
			list = append(list, FilteredReceiver{s.Link(), c.filter, c.noLocal, c.matched, la.dests.selection.evaluated - c.since - c.matched})
		}
	}
	return list
}
