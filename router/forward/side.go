package forward

import "sluice/links"

// sides is what an address knows of where its destinations are, for links of
// edge connections. It is guarded by the lock of the address.
type sides struct {
	elsewhere int32      // destinations that are on no side
	selective int32      // destinations that do not take messages from everywhere
	edges     *edgeSides // nil until the address has a link of an edge connection
}

// edgeSides is the part of sides that only an address with links of edge connections needs.
type edgeSides struct {
	counts  smallMap[*links.Side, int]      // destinations of each side that has any
	tracked smallMap[*links.Receiver, bool] // incoming links to notify, each with its last result of wants

	// The address is a topic with named subscriptions, and whether it is an implicit one.
	named, implicit bool
}

func (s *sides) ensureEdges() *edgeSides {
	if s.edges == nil {
		s.edges = new(edgeSides)
	}
	return s.edges
}

// counts returns the number of destinations of each side that has any. The result may be nil.
func (s *sides) counts() *smallMap[*links.Side, int] {
	if s.edges == nil {
		return nil
	}
	return &s.edges.counts
}

// tracked returns the incoming links that are notified when the result of reaches changes for them. The result may be nil.
func (s *sides) tracked() *smallMap[*links.Receiver, bool] {
	if s.edges == nil {
		return nil
	}
	return &s.edges.tracked
}

// on returns the number of destinations behind an edge connection.
func (s *sides) on(side *links.Side) int { return s.counts().get(side) }

// reaches tells whether a message from side has a destination that is elsewhere.
func (s *sides) reaches(side *links.Side) bool {
	return s.elsewhere > 0 || s.counts().len() > 1 || s.counts().len() == 1 && s.on(side) == 0
}

// An extent sums up where the destinations are, as far as that decides what links are
// told: nowhere, on one side only, or on no side or several.
type extent struct {
	sides int // up to 2
	only  *links.Side
}

func (s *sides) extent() extent {
	if s.elsewhere > 0 || s.counts().len() > 1 {
		return extent{sides: 2}
	}
	for side := range s.counts().entries {
		return extent{1, side}
	}
	return extent{}
}

// count counts a destination that comes (n = 1) or goes (-1) on a side, or on none. Links are
// looked at only if that makes a difference to one of them.
func (s *sides) count(side *links.Side, n int) {
	before := s.extent()
	switch total := s.on(side) + n; {
	case side == nil:
		s.elsewhere += int32(n)
	case total == 0:
		s.ensureEdges().counts.delete(side)
	default:
		s.ensureEdges().counts.set(side, total)
	}
	if s.tracked().len() > 0 && s.extent() != before {
		s.tell()
	}
}

// setNamed records whether the address is a topic with named subscriptions.
func (s *sides) setNamed(named, implicit bool) {
	if named != s.hasNamed() {
		s.ensureEdges().named, s.edges.implicit = named, implicit
		s.tell()
	}
}

func (s *sides) hasNamed() bool { return s.edges != nil && s.edges.named }

// wants reports whether the messages of r have a destination that is elsewhere, or are needed for named subscriptions.
func (s *sides) wants(r *links.Receiver) bool {
	switch side := r.Peer().Side; {
	case s.reaches(side):
		return true
	case !s.hasNamed():
		return false
	case s.edges.implicit:
		return !makesAllJobs(side)
	}
	return !publishesAtEdge(r)
}

// tell notifies the links for which the result of wants has changed.
func (s *sides) tell() {
	for r, told := range s.tracked().entries {
		if has := s.wants(r); has != told {
			s.tracked().set(r, has)
			r.Peer().Side.Reach(r, has)
		}
	}
}

// join tells of a link that sends to the address.
func (s *sides) join(r *links.Receiver) {
	p := r.Peer()
	if p.Side != nil && p.Side.Reach != nil {
		has := s.wants(r)
		s.ensureEdges().tracked.set(r, has)
		p.Side.Reach(r, has)
	}
}

// leave tells that it does not any more.
func (s *sides) leave(r *links.Receiver) {
	if s.edges != nil {
		s.edges.tracked.delete(r)
	}
}
