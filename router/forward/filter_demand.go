package forward

import (
	"sluice/links"
	"sluice/router/internal/addressing/filter"
	"sluice/router/internal/addressing/summary"
)

// A filterDemand counts who wants which filter, and divides the distinct ones into the parts of a summary.
type filterDemand struct {
	uses   map[string]filterUse         // by demandKey
	all    summary.Layout               // for edge links
	public summary.Layout               // for the mesh
	bySide map[*links.Side]*Destination // the link over each edge connection
}

type filterUse struct {
	all    int
	public int // of them, those that this router announces to the mesh

	part, publicPart *summary.Part
}

// Keys of demand that is in no part. No filter has them.
const (
	keyEverything = ""
	keyUsesTime   = "time" // another router could get a different result
)

func demandKey(f *filter.Filter) string {
	if f.UsesTime() {
		return keyUsesTime
	}
	return f.Key()
}

// count counts a use of f that begins (n = 1) or ends (-1), and reports whether a summary may have changed.
func (x *filterDemand) count(f *filter.Filter, public bool, n int) (changed bool) {
	if x.uses == nil {
		x.uses = map[string]filterUse{}
	}
	key := demandKey(f)
	before := x.uses[key]
	u := before
	if u.all += n; public {
		u.public += n
	}
	// The second use matters to the side of the first.
	forEdges, forMesh := min(before.all, u.all) < 2, (before.public == 0) != (u.public == 0)
	inParts := key != keyEverything && key != keyUsesTime
	if inParts && forEdges {
		u.part = place(&x.all, u.part, key, u.all)
	}
	if inParts && forMesh {
		u.publicPart = place(&x.public, u.publicPart, key, u.public)
	}
	if x.uses[key] = u; u.all == 0 {
		delete(x.uses, key)
	}
	return forEdges || forMesh
}

// place returns the part of a key whose uses have changed. P is the one that it has had, or nil.
func place(l *summary.Layout, p *summary.Part, key string, uses int) *summary.Part {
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

// track notes a destination that comes (n = 1) or goes (-1).
func (x *filterDemand) track(s *Destination, n int) {
	if n > 0 && s.side != nil && !s.isRemote() {
		if x.bySide == nil {
			x.bySide = map[*links.Side]*Destination{}
		}
		x.bySide[s.side] = s
	} else if x.bySide[s.side] == s {
		delete(x.bySide, s.side)
	}
}

// scanPublic includes what the receivers at this router and its edge routers want.
func (x *filterDemand) scanPublic(scan *summary.Scan) {
	scanUnplaced(scan, func(key string) bool { return x.uses[key].public > 0 })
	scan.Include(&x.public, nil)
}

// scanFor includes what is wanted of the messages from an edge connection, which do not go back there.
func (x *filterDemand) scanFor(scan *summary.Scan, side *links.Side) {
	own := x.bySide[side]
	wanted := func(key string) bool {
		uses := x.uses[key].all
		return uses > 1 || uses == 1 && (own == nil || !own.asksFor(key))
	}
	scanUnplaced(scan, wanted)
	scan.Include(&x.all, wanted)
}

func scanUnplaced(scan *summary.Scan, wanted func(key string) bool) {
	if wanted(keyEverything) {
		scan.Everything()
	}
	if wanted(keyUsesTime) {
		scan.Unportable()
	}
}
