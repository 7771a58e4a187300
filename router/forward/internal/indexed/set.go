package indexed

// A Set has its members in no particular order.
type Set[V any] struct{ slots []setSlot[V] }

type setSlot[V any] struct {
	pos   *int32
	value V
}

// Len is the number of members.
func (s *Set[V]) Len() int { return len(s.slots) }

// At returns one of the members, for i below Len.
func (s *Set[V]) At(i int) V { return s.slots[i].value }

// Put makes v, which stores its position in pos, a member or a non-member.
func (s *Set[V]) Put(v V, pos *int32, member bool) {
	switch {
	case member == (*pos != 0):
	case member:
		s.slots = append(s.slots, setSlot[V]{pos, v})
		*pos = int32(len(s.slots))
	default:
		n := len(s.slots) - 1
		last := s.slots[n]
		s.slots[*pos-1], *last.pos = last, *pos
		s.slots[n] = setSlot[V]{}
		s.slots, *pos = s.slots[:n], 0
	}
}

// All yields the members. The caller may remove the one that it was given.
func (s *Set[V]) All(yield func(V) bool) {
	for i := len(s.slots) - 1; i >= 0; i-- {
		if !yield(s.slots[i].value) {
			return
		}
	}
}
