package entities

import (
	"cmp"
	"fmt"

	"sluice/router/control/config"
	"sluice/router/internal/assembly/store"
)

// An Entity is one of a Set. Its number does not change.
type Entity[T any] struct {
	ID    uint64
	Value T
}

// A Set holds the entities of one kind. It is not safe for concurrent use.
//
// Deprecated: A router keeps its entities itself. Use its methods, or management.
type Set[T comparable] struct {
	store             store.Store
	table             *store.Table[Entity[T]]
	files, gone, come []Entity[T]
}

// NewSet returns an empty set.
func NewSet[T comparable](place func(*T) *config.Position, name func(*T) string) *Set[T] {
	s := new(Set[T])
	s.table = store.Add(&s.store, store.Type[Entity[T]]{
		Renumber: true,
		From:     func(*config.Config) []Entity[T] { return s.files },
		Key:      func(e *Entity[T]) string { return cmp.Or(name(&e.Value), fmt.Sprintf("\x00%v", e.Value)) },
	})
	s.table.Handle(store.Handler[Entity[T]]{
		Stop:  func(e *store.Entity[Entity[T]]) { s.gone = append(s.gone, numbered(e)) },
		Start: func(e *store.Entity[Entity[T]]) { s.come = append(s.come, numbered(e)) },
	})
	return s
}

func numbered[T any](e *store.Entity[Entity[T]]) Entity[T] { return Entity[T]{e.ID, e.Value.Value} }

// Load takes what files say now. Entities that stay the same are left alone. What management
// has made stays, unless the files have one with the same name now, and what it has removed
// stays removed, while the files say the same of it. Load returns what has gone and what has
// come.
func (s *Set[T]) Load(files []T) (gone, come []Entity[T]) {
	s.files, s.gone, s.come = nil, nil, nil
	for _, v := range files {
		s.files = append(s.files, Entity[T]{Value: v})
	}
	_, _ = s.store.Load(new(config.Config))
	return s.gone, s.come
}

// Make adds an entity for management.
func (s *Set[T]) Make(v T) Entity[T] {
	s.gone, s.come = nil, nil
	id, _ := s.table.Create(Entity[T]{Value: v})
	return Entity[T]{id, v}
}

// Remove takes an entity out for management. It returns false if there is none.
func (s *Set[T]) Remove(id uint64) (e Entity[T], ok bool) {
	if e.Value, ok = s.Get(id); ok {
		e.ID, _ = id, s.table.Delete(id, nil)
	}
	return e, ok
}

// Get returns the entity with this number.
func (s *Set[T]) Get(id uint64) (v T, ok bool) {
	e, ok := s.table.Get(id).Config()
	return e.Value, ok
}

// Named returns the number of the entity with this name.
func (s *Set[T]) Named(name string) (id uint64, ok bool) {
	id = s.table.ID("key", name)
	return id, id != 0
}

// Len is the number of entities.
func (s *Set[T]) Len() int { return len(s.table.All()) }

// All returns the entities, by number.
func (s *Set[T]) All() []Entity[T] { return store.Map(s.table, numbered[T]) }
