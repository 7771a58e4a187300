package filter

// A Cursor does the work of Set.Match for one message, one filter at a time. The zero Cursor is done.
type Cursor[T comparable] struct {
	groups []*group
	next   int
}

// Add adds the filters of s that may match m to the cursor, and appends the members without a filter to matched. It indexes
// the message sections that those filters read in advance, so that no single filter is charged for that. The budget of m
// must have no limit.
func (c *Cursor[T]) Add(s *Set[T], m *Message, matched []T) []T {
	if s == nil {
		return matched
	}
	var reads sections
	s.candidates(m, func(g *group) bool {
		c.groups = append(c.groups, g)
		reads = reads | g.filter.reads
		return true
	})
	m.load(reads)
	return s.unfiltered.appendTo(matched)
}

// Done reports whether all filters have been evaluated.
func (c *Cursor[T]) Done() bool { return c.next == len(c.groups) }

// Reset empties the cursor.
func (c *Cursor[T]) Reset() {
	clear(c.groups)
	c.groups = c.groups[:0]
	c.next = 0
}

// Next evaluates the next filter, and appends its members unless the result is NoMatch.
func (c *Cursor[T]) Next(m *Message, members []T) ([]T, Result) {
	g := c.groups[c.next]
	c.next++
	result := g.filter.Match(m)
	if result != NoMatch {
		members = membersOf[T](g).appendTo(members)
	}
	return members, result
}

// Charge counts steps for the filter that was evaluated last.
func (c *Cursor[T]) Charge(steps int) { c.groups[c.next-1].steps.Add(int64(steps)) }

// TakeSteps reports the steps that have been charged since the last call, to s or another version of it. Members with equal
// filters share the steps.
func (s *Set[T]) TakeSteps(report func(member T, steps float64)) {
	if s == nil {
		return
	}
	s.groups.each(func(g *group) bool {
		steps := float64(g.steps.Swap(0)) / float64(membersOf[T](g).len)
		return steps == 0 || membersOf[T](g).each(func(member T) bool {
			report(member, steps)
			return true
		})
	})
}
