package forward

import (
	"sluice/links"
	"sluice/router/address/filter"
	"sluice/router/address/summary"
)

// A filter summary lists the filters of the receivers behind a router, so that other routers need not send it messages that
// no receiver wants (filter_summary.go). This file keeps the data from which a router makes its summaries: the distinct
// filters in use, with a reference count for each. A summary.Layout divides the filters into parts, so that a change resends
// only the affected part. There are two kinds of summary. The summary for the mesh covers only the receivers that this
// router announces. The summary for an edge link covers all destinations, except the one on that link's own edge connection.

// A filterDemand counts the uses of each distinct filter. It is guarded by the lock of the address if it belongs to a
// selection, and by Topics.mu if it belongs to a group of subscriptions.
type filterDemand struct {
	uses   map[string]filterUse         // by demandKey
	all    summary.Layout               // all filters, for the summaries of edge links
	public summary.Layout               // the filters of announced receivers, for the summary of the mesh
	bySide map[*links.Side]*Destination // the destination whose link is on each edge connection
}

// A filterUse counts the uses of one distinct filter.
type filterUse struct {
	all    int // the number of uses
	public int // the number of uses by destinations that this router announces to the mesh

	part, publicPart *summary.Part // the parts of the layouts all and public that contain the filter, or nil
}

// These keys stand for demand that a summary cannot express as a filter, and are in no part. They differ from the key of
// every non-nil filter.
const (
	keyEverything = ""     // the destination wants every message
	keyUsesTime   = "time" // the filter depends on the time, so another router could get a different result
)

// demandKey returns the key under which f, which may be nil, is counted.
func demandKey(f *filter.Filter) string {
	if f.UsesTime() {
		return keyUsesTime
	}
	return f.Key()
}

// count counts a use of f that begins (n = 1) or ends (n = -1), and reports whether a summary may have changed. The argument
// public says whether the use is announced to the mesh.
func (x *filterDemand) count(f *filter.Filter, public bool, n int) (changed bool) {
	if x.uses == nil {
		x.uses = map[string]filterUse{}
	}
	key := demandKey(f)
	before := x.uses[key]
	u := before
	u.all += n
	if public {
		u.public += n
	}
	// For edge links, the second use of a filter matters too: if the first use is on an edge connection, the summary for
	// that connection includes the filter only while there is another use.
	forEdges := min(before.all, u.all) < 2
	forMesh := (before.public == 0) != (u.public == 0)
	inParts := key != keyEverything && key != keyUsesTime
	if inParts && forEdges {
		u.part = updatePart(&x.all, u.part, key, u.all)
	}
	if inParts && forMesh {
		u.publicPart = updatePart(&x.public, u.publicPart, key, u.public)
	}
	x.uses[key] = u
	if u.all == 0 {
		delete(x.uses, key)
	}
	return forEdges || forMesh
}

// updatePart updates l after the number of uses of a key has changed, and returns the part that contains the key, or nil if
// it is unused. The argument p is the key's previous part, or nil. If the key stays, its part is marked to be sent again.
func updatePart(l *summary.Layout, p *summary.Part, key string, uses int) *summary.Part {
	switch {
	case p == nil:
		return l.Add(key)
	case uses == 0:
		l.Remove(p, key)
		return nil
	}
	p.Touch()
	return p
}

// track updates bySide for a destination that is added (n = 1) or removed (n = -1).
func (x *filterDemand) track(dest *Destination, n int) {
	if n > 0 && dest.side != nil && !dest.isRemote() {
		setInMap(&x.bySide, dest.side, dest)
	} else if x.bySide[dest.side] == dest {
		delete(x.bySide, dest.side)
	}
}

// scanPublic adds to scan the filters of the receivers at this router and its edge routers.
func (x *filterDemand) scanPublic(scan *summary.Scan) {
	scanSpecialKeys(scan, func(key string) bool { return x.uses[key].public > 0 })
	scan.Include(&x.public, nil)
}

// scanFor adds to scan the filters that apply to messages from the edge connection side. It omits filters that only the
// destination on that connection uses, since messages do not go back there.
func (x *filterDemand) scanFor(scan *summary.Scan, side *links.Side) {
	own := x.bySide[side]
	wanted := func(key string) bool {
		uses := x.uses[key].all
		onlyOwn := uses == 1 && own != nil && own.asksFor(key)
		return uses >= 1 && !onlyOwn
	}
	scanSpecialKeys(scan, wanted)
	scan.Include(&x.all, wanted)
}

// scanSpecialKeys records in scan whether there is demand under keyEverything or keyUsesTime, which no part contains.
func scanSpecialKeys(scan *summary.Scan, wanted func(key string) bool) {
	if wanted(keyEverything) {
		scan.Everything()
	}
	if wanted(keyUsesTime) {
		scan.Unportable()
	}
}
