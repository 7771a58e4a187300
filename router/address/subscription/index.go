package subscription

import (
	"slices"

	"sluice/router/address"
)

// An Index finds the subscriptions of a topic, at a cost that does not depend on how many others
// there are. The zero Index is empty. Only Match, MatchExact and Len may run concurrently.
type Index[V any] struct {
	exact    map[string][]entry[V]
	patterns address.Tree[[]entry[V]]
	size     int
}

type entry[V any] struct {
	spec  *Spec
	value V
}

// Find returns the value that was added for a Spec with the same Topics as s.
func (x *Index[V]) Find(s *Spec) (value V, found bool) {
	list := x.exact[s.Source()]
	if IsPattern(s.Address) {
		p, _ := address.ParsePattern(s.Source())
		list, _ = x.patterns.Get(p)
	}
	for _, e := range list {
		if e.spec.Topics() == s.Topics() {
			return e.value, true
		}
	}
	return value, false
}

// Add adds a valid subscription.
func (x *Index[V]) Add(s *Spec, value V) {
	x.size++
	x.update(s, func(list []entry[V]) []entry[V] { return append(list, entry[V]{s, value}) })
}

// Remove removes the subscription that was added with the same pointer s.
func (x *Index[V]) Remove(s *Spec) {
	x.update(s, func(list []entry[V]) []entry[V] {
		return slices.DeleteFunc(list, func(e entry[V]) bool { return e.spec == s })
	})
	x.size--
	if x.size == 0 {
		*x = Index[V]{} // maps do not shrink
	}
}

func (x *Index[V]) update(s *Spec, change func([]entry[V]) []entry[V]) {
	source := s.Source()
	if !IsPattern(s.Address) {
		if x.exact == nil {
			x.exact = make(map[string][]entry[V])
		}
		x.exact[source] = change(x.exact[source])
		if len(x.exact[source]) == 0 {
			delete(x.exact, source)
		}
		return
	}
	p, _ := address.ParsePattern(source)
	list, _ := x.patterns.Get(p)
	if list = change(list); len(list) > 0 {
		x.patterns.Insert(p, list)
	} else {
		x.patterns.Remove(p)
	}
}

// MatchExact is Match without patterns.
func (x *Index[V]) MatchExact(found []V, topic string) []V {
	for _, e := range x.exact[topic] {
		found = append(found, e.value)
	}
	return found
}

// Match appends the subscriptions of a topic to found.
func (x *Index[V]) Match(found []V, topic string) []V {
	found = x.MatchExact(found, topic)
	x.patterns.MatchAll(topic, func(list []entry[V]) {
		for _, e := range list {
			if e.spec.Matches(topic) {
				found = append(found, e.value)
			}
		}
	})
	return found
}
