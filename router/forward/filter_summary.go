package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/addressing/summary"
)

// A summary is the OR of the filters of all receivers behind a router. Other routers apply it before
// they send, so unwanted messages stay at their ingress. Without one they send everything, which is
// always correct: the last router decides. This file tells summaries, and filter_alternatives.go takes them.

// maxWholeEdgeSummary bounds the encoded bytes for an edge link that takes no parts.
const maxWholeEdgeSummary = 8 << 10

// wantsAll reports whether messages are needed here that no destination selects.
func (a lockedAddress) wantsAll() bool { return a.Spreads() }

// ScanSummary includes the filters of the receivers at this router and its edge routers.
func (a *Address) ScanSummary(scan *summary.Scan) {
	la := a.lock()
	defer la.mu.Unlock()
	switch {
	case la.subscriber().tellsFilter():
		scan.Include(la.subscriber().told, nil)
	case la.dests.selection == nil || !la.multicasts() || la.wantsAll():
		scan.Everything()
	default:
		la.dests.selection.demand.scanPublic(scan)
	}
}

// Summary returns the same in one piece; nil if there is none. Filtered says that all these receivers have filters.
func (a *Address) Summary(maxBytes int) (encoded []byte, filtered bool) {
	scan := new(summary.Tracker).Scan(maxBytes)
	a.ScanSummary(scan)
	return scan.Whole(maxBytes), scan.Filtered()
}

// SummaryFor implements links.Summarizer. It leaves out the receivers on the link's own side.
func (a *Address) SummaryFor(r *links.Receiver, maxBytes int) []byte {
	la := a.lock()
	defer la.mu.Unlock()
	if la.topic.subscribed(r.Peer().Side) {
		return nil
	}
	scan := new(summary.Tracker).Scan(maxWholeEdgeSummary)
	la.scanFor(scan, r.Peer().Side)
	return scan.Whole(min(maxBytes, maxWholeEdgeSummary))
}

// SummaryFeed is SummaryFor in parts. For a topic it includes what the subscriptions want.
func (a *Address) SummaryFeed(r *links.Receiver) links.SummaryFeed {
	tracker := new(summary.Tracker)
	return func(maxBytes, budget int) (update []byte, told int, more bool) {
		scan, side := tracker.Scan(min(budget, summary.MaxBytes)), r.Peer().Side
		var groups []*group
		if a.isTopic() && isFollower(r) {
			groups = a.topic.groups(nil, a.topic.name)
		}
		la := a.lock()
		if len(groups) > 0 {
			la.topic.summarized = true
		}
		la.scanFor(scan, side)
		la.mu.Unlock()
		for _, g := range groups {
			a.topic.scanGroup(g, scan, side)
		}
		update, more = scan.FinishEncoded(maxBytes)
		return update, tracker.Bytes(), more
	}
}

// scanFor includes what the destinations want of the messages from side.
func (a lockedAddress) scanFor(scan *summary.Scan, side *links.Side) {
	switch list := a.dests.list; {
	case a.subscriber().tellsFilter():
		scan.Include(a.subscriber().told, nil)
	case !a.multicasts() || a.wantsAll():
		scan.Everything()
	case a.dests.selection != nil:
		a.dests.selection.demand.scanFor(scan, side)
	case len(list) >= plainForAll, len(list) == 1 && list[0].side != side:
		scan.Everything()
	}
}

// plainForAll is the number of destinations without filters that want everything from every side.
const plainForAll = 2

// hasSummary reports whether edge links may have heard of filters for the address.
func (a lockedAddress) hasSummary() bool {
	return a.multicasts() && a.dests.selection != nil || a.isTopic() && a.topic.summarized || a.subscriber().tellsFilter()
}

// summaryChanged notifies the edge links and the mesh, which ask for their summaries later.
func (a lockedAddress) summaryChanged(by *transport.Conn) {
	if a.isWildcard() {
		a.subscriber().selectorsChanged(by)
	}
	if !a.hasSummary() {
		return
	}
	for r := range a.senders.all {
		a.sendSummary(r, by)
	}
	if a.hooks.Receivers != nil && a.hooks.Beyond == nil && a.dests.public > 0 {
		a.hooks.Receivers(a.Address, true)
	}
}

func (a lockedAddress) sendSummary(r *links.Receiver, by *transport.Conn) {
	if r.TakesSummary() && (a.hasSummary() || r.Peer().FilterParts && a.topic.subscribed(r.Peer().Side)) {
		r.SummaryChanged(by)
	}
}
