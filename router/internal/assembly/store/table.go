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

	"sluice/router/control/config"
)

// A Ref selects entities: by section and key, or within a table by attribute and value.
type Ref struct{ Kind, Key string }

func (r Ref) String() string { return strings.TrimSpace(r.Kind + " " + r.Key) }

// A Type describes a section type. Only Section is required. The field Name of T, if it has one, is unique.
type Type[T any] struct {
	Section string
	From    func(*config.Config) []T // default: the field of type T or []T
	Key     func(*T) string          // identifies an entity across reloads; default: its name
	Unique  func(*T) Ref             // what else no two entities may share
	Refs    func(*T) []Ref           // those with an empty key are ignored
	// Refresh updates what an entity takes from outside its section, and reports a change. A load
	// calls it on a copy of each entity that stays, also of those that management has created.
	Refresh func(*config.Config, *T) bool

	InPlace    bool // a change restarts neither the entity nor its dependents
	Cascade    bool // entities are removed with what they refer to, instead of preventing that
	Lenient    bool // references may dangle; never set in a router
	SharedKeys bool // unrelated entities without a name may have the same key
	Renumber   bool // a replacement gets a new ID
}

// A Handler puts the entities of a table into force. Any function may be nil.
type Handler[T any] struct {
	// Prepare returns the Live value for s.New, without affecting what runs.
	Prepare func(tx *Tx, s Step[T]) (any, error)
	// Batch then prepares the steps together. A load calls it even without steps.
	Batch func(*Tx, []Step[T]) error
	// Stop is called at commit for every old entity, and then Start for every new one.
	Stop, Start func(*Entity[T])
	// View returns an entity with its status, for management; default: its Value.
	View func(*Entity[T]) any
}

// An Entity is a running section. Its exported fields do not change after the commit.
type Entity[T any] struct {
	ID    uint64
	Key   string
	Value T
	Live  any

	sum    digest // of Value
	origin digest // of the file's section that it stands for; zero if there is none
}

// A Table holds the entities of one type.
type Table[T any] struct {
	Type[T]
	store   *Store
	handler Handler[T]
	name    []int // index of the field Name
	lastID  atomic.Uint64

	byID    map[uint64]*Entity[T]
	index   map[Ref][]*Entity[T] // see indexKeys
	deleted map[string][]digest  // sections of the file that management has deleted, by key
}

// Add adds a table to a store that is not in use yet.
func Add[T any](s *Store, typ Type[T]) *Table[T] {
	t := &Table[T]{Type: typ, store: s, byID: map[uint64]*Entity[T]{}, index: map[Ref][]*Entity[T]{}, deleted: map[string][]digest{}}
	name, _ := reflect.TypeFor[T]().FieldByName("Name")
	if t.name = name.Index; t.Key == nil {
		t.Key = t.nameOf
	}
	if t.From == nil {
		t.From = func(c *config.Config) []T { return *field[T](c) }
	}
	s.all = append(s.all, t)
	return t
}

// field returns the list of T in c. For a singleton it is a copy.
func field[T any](c *config.Config) *[]T {
	for _, f := range reflect.ValueOf(c).Elem().Fields() {
		switch f.Type() {
		case reflect.TypeFor[[]T]():
			return f.Addr().Interface().(*[]T)
		case reflect.TypeFor[T]():
			return &[]T{f.Interface().(T)}
		}
	}
	panic(fmt.Sprintf("BUG: config.Config has no %T", *new(T)))
}

// Handle registers the table's handler, before the first load.
func (t *Table[T]) Handle(h Handler[T]) { t.handler = h }

// Name returns the section type.
func (t *Table[T]) Name() string { return t.Section }

// NextID reserves an ID.
func (t *Table[T]) NextID() uint64 { return t.lastID.Add(1) }

func (t *Table[T]) nameOf(v *T) string {
	if t.name == nil {
		return ""
	}
	return reflect.ValueOf(v).Elem().FieldByIndex(t.name).String()
}

func empty(r Ref) bool { return r.Key == "" }

func (t *Table[T]) uniqueKeys(v *T) []Ref {
	keys := []Ref{{"name", t.nameOf(v)}}
	if t.Unique != nil {
		keys = append(keys, t.Unique(v))
	}
	return slices.DeleteFunc(keys, empty)
}

func (t *Table[T]) refs(v *T) []Ref {
	if t.Refs == nil {
		return nil
	}
	return slices.DeleteFunc(t.Refs(v), empty)
}

func (t *Table[T]) indexKeys(e *Entity[T]) []Ref {
	return slices.Concat(t.uniqueKeys(&e.Value), t.refs(&e.Value), []Ref{{"key", e.Key}})
}

// Get returns the entity with an ID, or nil.
func (t *Table[T]) Get(id uint64) *Entity[T] {
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	return t.byID[id]
}

// Find returns the first entity with a value for "id", "key", "name" or the Unique attribute, or nil.
func (t *Table[T]) Find(by, value string) *Entity[T] {
	if by == "id" {
		id, _ := strconv.ParseUint(value, 10, 64)
		return t.Get(id)
	}
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	if list := t.index[Ref{by, value}]; len(list) > 0 {
		return list[0]
	}
	return nil
}

// Where returns the oldest entity that matches, or nil.
func (t *Table[T]) Where(match func(*T) bool) (first *Entity[T]) {
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	for id, e := range t.byID {
		if (first == nil || id < first.ID) && match(&e.Value) {
			first = e
		}
	}
	return first
}

// ID is Find for the ID alone; 0 if there is no such entity.
func (t *Table[T]) ID(by, value string) uint64 {
	if e := t.Find(by, value); e != nil {
		return e.ID
	}
	return 0
}

// Config returns the value of an entity that may be nil.
func (e *Entity[T]) Config() (v T, ok bool) {
	if e == nil {
		return v, false
	}
	return e.Value, true
}

// All returns the entities, ordered by ID.
func (t *Table[T]) All() []*Entity[T] {
	t.store.mu.RLock()
	defer t.store.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.byID), func(a, b *Entity[T]) int { return cmp.Compare(a.ID, b.ID) })
}

// Map returns f of each entity, ordered by ID.
func Map[T, V any](t *Table[T], f func(*Entity[T]) V) (list []V) {
	for _, e := range t.All() {
		list = append(list, f(e))
	}
	return list
}

// Views returns what the handler's View makes of each entity.
func Views[V, T any](t *Table[T]) []V {
	return Map(t, func(e *Entity[T]) V { return t.ViewOf(e).(V) })
}

// Values returns the configuration of each entity.
func (t *Table[T]) Values() []T { return Map(t, func(e *Entity[T]) T { return e.Value }) }

// Views implements AnyTable.
func (t *Table[T]) Views() []any { return Map(t, t.ViewOf) }

// View is Find for an entity with its status.
func (t *Table[T]) View(by, value string) (any, bool) {
	if e := t.Find(by, value); e != nil {
		return t.ViewOf(e), true
	}
	return nil, false
}

// ViewOf returns an entity with its status.
func (t *Table[T]) ViewOf(e *Entity[T]) any {
	if t.handler.View == nil {
		return e.Value
	}
	return t.handler.View(e)
}

func (t *Table[T]) export(c *config.Config) { *field[T](c) = t.Values() }

func (t *Table[T]) live(key string) (any, bool) {
	if e := t.Find("key", key); e != nil {
		return e.Live, true
	}
	return nil, false
}

// Create adds an entity for management, and returns its ID.
func (t *Table[T]) Create(v T) (uint64, error) { return t.put(v, false) }

// CreateAny implements AnyTable.
func (t *Table[T]) CreateAny(v any) (uint64, error) { return t.Create(v.(T)) }

// Set is like Create, but replaces an entity with the same key.
func (t *Table[T]) Set(v T) (uint64, error) { return t.put(v, true) }

func (t *Table[T]) put(v T, replace bool) (uint64, error) {
	s := Step[T]{New: &Entity[T]{Key: t.Key(&v), Value: v, sum: digestOf(&v)}}
	_, err := t.store.change(nil, func(tx *Tx) error {
		if t.store.closed {
			return ErrClosed
		}
		if replace {
			s.Old = t.Find("key", s.New.Key)
		}
		for _, k := range t.uniqueKeys(&v) {
			if other := t.Find(k.Kind, k.Key); other != nil && other != s.Old {
				return fmt.Errorf("the %s %q already has this %s; use another one", t.Section, other.Key, k.Kind)
			}
		}
		t.plan(tx).add(s)
		return nil
	})
	return s.New.ID, err
}

// Delete removes an entity for management. It returns notFound if there is none.
func (t *Table[T]) Delete(id uint64, notFound error) error {
	_, err := t.store.change(nil, func(tx *Tx) error {
		if t.byID[id] == nil {
			return notFound
		}
		t.plan(tx).add(Step[T]{Old: t.byID[id]})
		return nil
	})
	return err
}
