package filter

import (
	"bytes"
	"cmp"
	"math"
	"slices"
)

// A cover is a necessary condition of a filter: at least one of its requirements holds. They are on different fields, so
// "a = 1 OR b = 2" has a cover of two. A filter that cannot be indexed has none.
type cover []requirement

// A choice is the ways to index an expression.
type choice struct {
	single []requirement // each holds whenever the expression is true
	spread []cover       // the covers that involve several fields
}

// choices returns the ways to index n. For each term of an OR, it takes the way that is most selective in s.
func (s *groupTables) choices(n *node) choice {
	if n.op != opAnd && n.op != opOr {
		return choice{single: requirements(n)}
	}
	terms := make([]choice, len(n.args))
	for i, arg := range n.args {
		terms[i] = s.choices(arg)
	}
	if n.op == opOr {
		return choice{single: requirementsOfOr(terms), spread: s.coversOfOr(terms)}
	}
	all := choice{single: requirementsOfAnd(terms)}
	for _, term := range terms {
		all.spread = append(all.spread, term.spread...)
	}
	return all
}

// coversOfOr joins a cover of each term. It returns nothing if a term has none, or if the result is on a single field,
// which is the case that requirementsOfOr handles.
func (s *groupTables) coversOfOr(terms []choice) []cover {
	var all []requirement
	for _, term := range terms {
		c := s.mostSelective(term)
		if c == nil {
			return nil
		}
		all = append(all, c...)
	}
	slices.SortFunc(all, func(a, b requirement) int {
		return cmp.Or(cmp.Compare(a.field.field, b.field.field), bytes.Compare(a.field.value.bytes, b.field.value.bytes))
	})
	var joined cover
	for len(all) > 0 {
		n := 1
		for n < len(all) && sameField(all[0].field, all[n].field) {
			n++
		}
		joined = append(joined, anyOf(all[:n]))
		all = all[n:]
	}
	if len(joined) == 1 {
		return nil
	}
	return []cover{joined}
}

// mostSelective chooses the cover that the fewest groups share, so that
// filters like "type = 'order' AND customer = 17" are indexed by customer.
func (s *groupTables) mostSelective(c choice) (best cover) {
	options := make([]cover, 0, len(c.single)+len(c.spread))
	for i := range c.single {
		options = append(options, c.single[i:i+1])
	}
	options = append(options, c.spread...)
	if len(options) == 1 {
		return options[0]
	}
	lowest := int64(math.MaxInt64)
	for _, option := range options {
		var cost int64
		for i := range option {
			cost += int64(s.indexOf(option[i].field.field, option[i].field.value.bytes).cost(&option[i]))
		}
		if cost < lowest {
			best = option
			lowest = cost
		}
	}
	return best
}

// A posting is the entry of a group in the index of one field.
type posting struct {
	group *group
	requirement
}

// newPostings returns a posting for each requirement of c. Their group is not set.
func newPostings(c cover) []posting {
	postings := make([]posting, len(c))
	for i, r := range c {
		if r.hashes != nil {
			r.intervals = nil
		}
		r.intervals = slices.Clone(r.intervals) // without spare capacity
		postings[i].requirement = r
	}
	return postings
}

// posting returns the posting of g at index i, or nil if g is nil.
func (g *group) posting(i int) *posting {
	if g == nil {
		return nil
	}
	return &g.postings[i]
}

// indexed calls yield once for each group whose cover m may meet. It stops and returns false if yield returns false, or if
// the budget of m is exhausted. A group that is in several indexes may be found in each, so such groups are collected first.
func (s *groupTables) indexed(m *Message, yield func(*group) bool) bool {
	defer func() {
		clear(m.found)
		m.found = m.found[:0]
	}()
	visit := func(p *posting) bool {
		if len(p.group.postings) == 1 {
			return yield(p.group)
		}
		m.found = append(m.found, p.group)
		return m.spend(1)
	}
	if !s.indexesFor(m, func(x *index) bool { return x.candidates(m, visit) }) {
		return false
	}
	slices.SortFunc(m.found, func(a, b *group) int { return cmp.Compare(a.serial, b.serial) })
	for _, g := range slices.Compact(m.found) {
		if !yield(g) {
			return false
		}
	}
	return true
}
