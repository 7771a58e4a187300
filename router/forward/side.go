package forward

import "sluice/links"

// sides is what an address knows of where its destinations are, for links of
// edge connections. It is guarded by the lock of the address.
type sides struct {
	elsewhere int                      // destinations that are on no side
	on        map[*links.Side]int      // destinations of each side that has any; nil before the first
	tracked   map[*links.Receiver]bool // incoming links that want to know, and what they have been told
}

// reaches tells whether a message from side has a destination that is elsewhere.
func (s *sides) reaches(side *links.Side) bool {
	return s.elsewhere > 0 || len(s.on) > 1 || len(s.on) == 1 && s.on[side] == 0
}

// An extent sums up where the destinations are, as far as that decides what links are
// told: nowhere, on one side only, or on no side or several.
type extent struct {
	sides int // up to 2
	only  *links.Side
}

func (s *sides) extent() extent {
	if s.elsewhere > 0 || len(s.on) > 1 {
		return extent{sides: 2}
	}
	for side := range s.on {
		return extent{1, side}
	}
	return extent{}
}

// count counts a destination that comes (n = 1) or goes (-1) on a side, or on none. Links are
// looked at only if that makes a difference to one of them.
func (s *sides) count(side *links.Side, n int) {
	before := s.extent()
	if side == nil {
		s.elsewhere += n
	} else {
		if s.on == nil {
			s.on = make(map[*links.Side]int)
		}
		s.on[side] += n
		if s.on[side] == 0 {
			delete(s.on, side)
		}
	}
	if len(s.tracked) == 0 || s.extent() == before {
		return
	}
	for r, told := range s.tracked {
		side := r.Peer().Side
		if has := s.reaches(side); has != told {
			s.tracked[r] = has
			side.Reach(r, has)
		}
	}
}

// join tells of a link that sends to the address.
func (s *sides) join(r *links.Receiver) {
	p := r.Peer()
	if p.Side != nil && p.Side.Reach != nil {
		has := s.reaches(p.Side)
		track(&s.tracked, r, has)
		p.Side.Reach(r, has)
	}
}

// leave tells that it does not any more.
func (s *sides) leave(r *links.Receiver) {
	delete(s.tracked, r)
}
