package store

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

// A Ref selects entities: by section and key, or within a table by attribute and value.
type Ref struct{ Kind, Key string }

func (r Ref) String() string { return strings.TrimSpace(r.Kind + " " + r.Key) }

// An entity is the part of an Entity that does not depend on its type.
type entity struct {
	ID   uint64
	Key  string
	Live any

	outer  any    // the *Entity[T]
	value  any    // points to its Value
	sum    digest // the digest of the value
	origin digest // the digest of the file's section that the entity stands for; zero if there is none
}

// A table has the state and the logic of a Table. Its methods are documented at the methods of Table with the same names.
type table struct {
	section string
	kind    kind
	store   *Store
	name    []int // index of the field Name
	lastID  atomic.Uint64

	byID    map[uint64]*entity
	index   map[Ref][]*entity   // entities by key, by unique attribute, and by the entities that they refer to
	deleted map[string][]digest // sections of the file that management has deleted, by key
}

func newTable(s *Store, section string, k kind, value reflect.Type) *table {
	name, _ := value.FieldByName("Name")
	return &table{
		section: section, kind: k, store: s, name: name.Index,
		byID: map[uint64]*entity{}, index: map[Ref][]*entity{}, deleted: map[string][]digest{},
	}
}

func (t *table) nameOf(v any) string {
	if t.name == nil {
		return ""
	}
	return reflect.ValueOf(v).Elem().FieldByIndex(t.name).String()
}

func empty(r Ref) bool { return r.Key == "" }

func (t *table) uniqueKeys(v any) []Ref {
	return slices.DeleteFunc([]Ref{{"name", t.nameOf(v)}, t.kind.unique(v)}, empty)
}

func (t *table) indexKeys(e *entity) []Ref {
	return slices.Concat(t.uniqueKeys(e.value), t.kind.refs(e.value), []Ref{{"key", e.Key}})
}

func (t *table) get(id uint64) *entity {
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	return t.byID[id]
}

func (t *table) find(by, value string) *entity {
	if by == "id" {
		id, _ := strconv.ParseUint(value, 10, 64)
		return t.get(id)
	}
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	if list := t.index[Ref{by, value}]; len(list) > 0 {
		return list[0]
	}
	return nil
}

func (t *table) where(match func(value any) bool) (first *entity) {
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	for id, e := range t.byID {
		if (first == nil || id < first.ID) && match(e.value) {
			first = e
		}
	}
	return first
}

func (t *table) all() []*entity {
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.byID), func(a, b *entity) int { return cmp.Compare(a.ID, b.ID) })
}

func (t *table) views() (list []any) {
	for _, e := range t.all() {
		list = append(list, t.kind.view(e))
	}
	return list
}

func (t *table) view(by, value string) (any, bool) {
	if e := t.find(by, value); e != nil {
		return t.kind.view(e), true
	}
	return nil, false
}

func (t *table) live(key string) (any, bool) {
	if e := t.find("key", key); e != nil {
		return e.Live, true
	}
	return nil, false
}

func (t *table) put(v any, replace bool) (uint64, error) {
	s := step{New: t.kind.newEntity(t.kind.key(v), v, digestOf(v))}
	_, err := t.store.change(nil, func(tx *Tx) error {
		if t.store.closed {
			return ErrClosed
		}
		if replace {
			s.Old = t.find("key", s.New.Key)
		}
		for _, k := range t.uniqueKeys(v) {
			if other := t.find(k.Kind, k.Key); other != nil && other != s.Old {
				return fmt.Errorf("the %s %q already has this %s; use another one", t.section, other.Key, k.Kind)
			}
		}
		t.plan(tx).add(s)
		return nil
	})
	return s.New.ID, err
}

func (t *table) delete(id uint64, notFound error) error {
	_, err := t.store.change(nil, func(tx *Tx) error {
		if t.byID[id] == nil {
			return notFound
		}
		t.plan(tx).add(step{Old: t.byID[id]})
		return nil
	})
	return err
}
