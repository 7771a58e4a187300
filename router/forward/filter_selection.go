package forward

import (
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address/filter"
)

// This file indexes the destinations of an address by their filters, so that the destinations for a message can be found
// without trying each in turn (filter_evaluation.go). A destination is either a local receiver, which has at most one
// filter, or another router, whose filter summary lists the filters of the receivers behind it (filter_alternatives.go). The
// memory of an indexed filter is charged to the connection of the destination's link, if it has a link of its own.

// A selection indexes all destinations of an address by their filters. It exists only while at least one of them has a
// filter or no-local, and is guarded by the lock of the address.
type selection struct {
	filterIndex
	demand    filterDemand // the distinct filters, from which this router's summaries are made
	evaluated uint64       // messages to which the filters have been applied
}

// A filterIndex holds each destination in exactly one of the sets filtered, plain and slow. The sets are immutable, so a
// copy of the struct is a snapshot that can be used without the lock of the address.
type filterIndex struct {
	filtered, plain *filter.Set[*Destination] // destinations with a condition, and without one
	slow            *filter.Set[*Destination] // destinations whose filters may be skipped (filter_slow.go)
	slowDests       *filter.Set[*Destination] // the destinations in slow, each once and under the nil filter
}

// A condition says which messages a destination wants. It is guarded by the lock of the address, except for summary.replica.
type condition struct {
	filter  *filter.Filter // the filter of a receiver; nil if it has only no-local, or for a summary
	summary *alternatives  // the filter summary of another router; nil for a receiver
	noLocal bool           // the receiver wants no messages from its own connection
	failed  bool           // the filter has exceeded its step limit, and the link is closing
	slow    bool           // the filters are in filterIndex.slow

	matched uint64 // messages that a client's filter has matched since the destination was indexed
	since   uint64 // the value of selection.evaluated when the destination was indexed
}

// indexBytes is the approximate memory, in bytes, that a filter needs in a selection in addition to its own size.
const indexBytes = 512

// AppliesFilters reports whether receivers of the address may have filters, which holds for multicast and reply addresses.
func (a *Address) AppliesFilters() bool { return a.multicasts() || a.replies != nil }

// NewFilteredSender creates an outgoing link as NewSender does, for a receiver that may have asked for a filter or no-local.
func (a *Address) NewFilteredSender(attach *frames.Attach, b links.Budgets, p *links.Peer, info links.Info, want filter.Request) *links.Sender {
	dest := a.newLink(attach, b, p, info)
	if want.Filter != nil || want.NoLocal {
		dest.wants = &condition{filter: want.Filter, noLocal: want.NoLocal}
	}
	return dest.Link()
}

// indexFilters adds dest, which must already be in p.list, to the selection. It creates the selection if dest is the first
// destination with a condition. It reports whether a filter summary may have changed, and the caller must pass that on to
// filtersChanged.
func (p *destinations) indexFilters(dest *Destination) (changed bool) {
	switch {
	case p.selection != nil:
		return p.selection.add(dest)
	case dest.isUnfiltered():
		return false
	}
	p.selection = new(selection)
	for _, each := range p.list {
		p.selection.add(each)
	}
	return true
}

// unindexFilters removes dest from the selection, if there is one. Its result is to be used like that of indexFilters.
func (p *destinations) unindexFilters(dest *Destination) (changed bool) {
	return p.selection != nil && p.selection.remove(dest)
}

// filtersChanged completes a change of the index. It notifies other routers if their summaries may have changed, which the
// argument summary indicates, and discards the selection if no destination has a condition any more.
func (a lockedAddress) filtersChanged(summary bool, by *transport.Conn) {
	if summary || (a.dests.selection == nil && len(a.dests.list) <= plainForAll) {
		a.summaryChanged(by)
	}
	if a.dests.selection != nil && a.dests.selection.filtered.Len()+a.dests.selection.slow.Len() == 0 {
		a.dests.selection = nil
	}
	if s := a.subscriber(); s != nil {
		s.selects.Store(a.dests.selection != nil)
	}
}

func (x *selection) add(dest *Destination) (changed bool) {
	if c := dest.wants; c != nil {
		c.since = x.evaluated
		c.matched = 0
	}
	return x.countAll(dest, 1)
}

func (x *selection) remove(dest *Destination) (changed bool) {
	changed = x.countAll(dest, -1)
	if c := dest.wants; c != nil && c.slow {
		c.slow, x.slowDests = false, filter.Without(x.slowDests, nil, dest)
	}
	return changed
}

// countAll adds (n = 1) or removes (n = -1) a destination with all its filters, and reports whether a summary may have
// changed.
func (x *selection) countAll(dest *Destination, n int) (changed bool) {
	x.demand.track(dest, n)
	if dest.isUnfiltered() {
		x.plain = changeSet(x.plain, nil, dest, n)
		return x.demand.count(nil, dest.announced(), n)
	}
	for f := range dest.filters {
		changed = x.count(dest, f, n) || changed
	}
	return changed
}

// count adds (n = 1) or removes (n = -1) one filter of dest in the index and the demand, and charges or refunds its memory.
// It reports whether a summary may have changed.
func (x *selection) count(dest *Destination, f *filter.Filter, n int) (changed bool) {
	x.index(dest, f, n)
	bytes := indexBytes
	if dest.wants.summary == nil { // the filters of an edge link's summary are charged as part of replicaBytes
		bytes += f.Size()
	}
	dest.charge(int64(n * bytes))
	return x.demand.count(f, dest.announced(), n)
}

// index adds (n = 1) or removes (n = -1) one filter of dest in the set that dest belongs to, slow or filtered.
func (x *filterIndex) index(dest *Destination, f *filter.Filter, n int) {
	if dest.wants.slow {
		x.slow = changeSet(x.slow, f, dest, n)
	} else {
		x.filtered = changeSet(x.filtered, f, dest, n)
	}
}

// changeSet returns set with the member s added under the filter f (n = 1), or removed (n = -1).
func changeSet[T comparable](set *filter.Set[T], f *filter.Filter, s T, n int) *filter.Set[T] {
	if n > 0 {
		return filter.With(set, f, s)
	}
	return filter.Without(set, f, s)
}

// announced reports whether this router announces s to the other routers of the mesh: it is a local link, and is not
// private.
func (s *Destination) announced() bool { return !s.isRemote() && !s.private }

// charge adds bytes, which may be negative, to the memory that is charged to the connection of the destination's link. It is
// used for filters and subscriptions, and does nothing for a destination without a link.
func (s *Destination) charge(bytes int64) {
	if l := s.Link(); l != nil && bytes != 0 {
		l.Conn().Holder().Charge(bytes)
	}
}

// A FilteredReceiver describes a receiver with a filter or no-local, for management.
type FilteredReceiver struct {
	Link    *links.Sender
	Filter  *filter.Filter
	NoLocal bool
	// Matched and Unmatched count the messages that have reached this router since the link attached.
	Matched, Unmatched uint64
}

// FilteredReceivers lists the receivers of the address that are attached to this router and have a filter or no-local.
func (a *Address) FilteredReceivers() (list []FilteredReceiver) {
	la := a.lock()
	defer la.release()
	if la.dests.selection == nil {
		return nil
	}
	for _, dest := range la.dests.list {
		if c := dest.wants; c != nil && c.summary == nil {
			list = append(list, FilteredReceiver{dest.Link(), c.filter, c.noLocal, c.matched, la.dests.selection.evaluated - c.since - c.matched})
		}
	}
	return list
}
