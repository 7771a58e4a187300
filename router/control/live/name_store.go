package live

import "strings"

// A nameStore keeps names next to each other. Looking up and sorting names that are scattered over the heap mostly
// waits for memory.
type nameStore struct{ block strings.Builder }

// intern returns a copy of name in the store.
func (s *nameStore) intern(name string) string {
	if s.block.Cap()-s.block.Len() < len(name) {
		size := min(2*s.block.Cap(), 64<<10)
		s.block.Reset()
		s.block.Grow(max(size, len(name)))
	}
	start := s.block.Len()
	s.block.WriteString(name)
	return s.block.String()[start:]
}
