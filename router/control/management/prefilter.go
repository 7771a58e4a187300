package management

import "slices"

// A NameFilter chooses entities by name before the router looks at them, which costs far more. Nil chooses all.
type NameFilter func(name string) bool

// Passes reports whether f chooses the name.
func (f NameFilter) Passes(name string) bool { return f == nil || f(name) }

// LinkNames are the attributes of a link that are known without looking at its state.
type LinkNames struct{ Name, Key, Container string }

// A LinkRange is a part of the list of links. The zero value is the whole list.
type LinkRange struct {
	After uint64 // only links with a greater number
	Count int    // how many are needed, although the router may return more; 0 for all
	// Match, if not nil, chooses links by name. It is called under the lock of the link's connection. After and Count must be 0.
	Match func(LinkNames) bool
}

// prefilter returns a test of the conditions that read only the given attributes. Its argument has their values, in the
// same order. The result is nil if there are no such conditions, or if the reply needs the entities that fail them.
func (s *selection) prefilter(attributes ...string) func(values []string) bool {
	if !s.unlisted || s.totals {
		return nil
	}
	var conditions []condition
	for _, c := range s.where {
		c.columns = slices.Clone(c.columns)
		for i, column := range c.columns {
			c.columns[i] = slices.Index(attributes, s.names[column])
		}
		if !slices.Contains(c.columns, -1) {
			conditions = append(conditions, c)
		}
	}
	if conditions == nil {
		return nil
	}
	return func(values []string) bool {
		textAt := func(column int) string { return values[column] }
		return !slices.ContainsFunc(conditions, func(c condition) bool { return !c.holds(textAt) })
	}
}

// nameFilter is prefilter for attributes that all have the entity's name as their value.
func (s *selection) nameFilter(attributes ...string) NameFilter {
	test := s.prefilter(attributes...)
	if test == nil {
		return nil
	}
	values := make([]string, len(attributes))
	return func(name string) bool {
		for i := range values {
			values[i] = name
		}
		return test(values)
	}
}
