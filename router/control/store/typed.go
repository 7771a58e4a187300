package store

import "sluice/router/control/config"

// This file is the typed front of a table. Go compiles the methods of a generic type again in every package that can
// reach it, here for 15 section types. So they only convert, and the logic is in table, which has no type parameter.

// A Type describes a section type. Only Section is required. The field Name of T, if it has one, is unique.
type Type[T any] struct {
	Section string
	From    func(*config.Config) []T // default: the field of type T or []T
	Key     func(*T) string          // identifies an entity across reloads; default: its name
	Unique  func(*T) Ref             // another attribute that no two entities may share
	Refs    func(*T) []Ref           // the entities that it refers to; a Ref with an empty key is ignored
	// Refresh updates the settings that an entity takes from outside its section, and reports whether they have changed. A
	// load calls it on a copy of each entity that stays, including the entities that management has created.
	Refresh func(*config.Config, *T) bool
	// Validate, if not nil, can refuse a new entity before any handler sees the transaction.
	Validate func(*Tx, *T) error

	InPlace    bool // a change restarts neither the entity nor its dependents
	Cascade    bool // removing an entity that they refer to removes them too, instead of failing
	SharedKeys bool // unrelated entities without a name may have the same key
	Renumber   bool // a replacement gets a new ID
}

// A Handler puts the entities of a table into force. Any function may be nil.
type Handler[T any] struct {
	// Prepare returns the Live value for s.New, without affecting the running entities.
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
	entity
	Value T
}

// Config returns the value of an entity that may be nil.
func (e *Entity[T]) Config() (v T, ok bool) {
	if e == nil {
		return v, false
	}
	return e.Value, true
}

func typed[T any](e *entity) *Entity[T] {
	if e == nil {
		return nil
	}
	return e.outer.(*Entity[T])
}

func allTyped[T any](entities []*entity) (list []*Entity[T]) {
	for _, e := range entities {
		list = append(list, typed[T](e))
	}
	return list
}

// A Step adds, replaces or removes one entity.
type Step[T any] struct {
	Old, New *Entity[T] // either may be nil
}

// A Table holds the entities of one type.
type Table[T any] struct {
	Type[T]
	handler Handler[T]
	table   *table
}

func (t *Table[T]) untyped() *table { return t.table }

// Handle registers the table's handler, before the first load.
func (t *Table[T]) Handle(h Handler[T]) { t.handler = h }

// Name returns the section type.
func (t *Table[T]) Name() string { return t.Section }

// NextID reserves an ID.
func (t *Table[T]) NextID() uint64 { return t.table.lastID.Add(1) }

// Get returns the entity with an ID, or nil.
func (t *Table[T]) Get(id uint64) *Entity[T] { return typed[T](t.table.get(id)) }

// Find returns the first entity with a value for "id", "key", "name" or the Unique attribute, or nil.
func (t *Table[T]) Find(by, value string) *Entity[T] { return typed[T](t.table.find(by, value)) }

// Where returns the oldest entity that matches, or nil.
func (t *Table[T]) Where(match func(*T) bool) (first *Entity[T]) {
	return typed[T](t.table.where(func(v any) bool { return match(v.(*T)) }))
}

// ID is Find for the ID alone; 0 if there is no such entity.
func (t *Table[T]) ID(by, value string) uint64 {
	if e := t.table.find(by, value); e != nil {
		return e.ID
	}
	return 0
}

// All returns the entities, ordered by ID.
func (t *Table[T]) All() []*Entity[T] { return allTyped[T](t.table.all()) }

// Result returns the entities that the table will have after tx.
func (t *Table[T]) Result(tx *Tx) []*Entity[T] { return allTyped[T](t.table.result(tx)) }

// Values returns the configuration of each entity.
func (t *Table[T]) Values() (list []T) {
	for _, e := range t.table.all() {
		list = append(list, *e.value.(*T))
	}
	return list
}

// Views implements AnyTable.
func (t *Table[T]) Views() []any { return t.table.views() }

// View is Find for an entity with its status.
func (t *Table[T]) View(by, value string) (any, bool) { return t.table.view(by, value) }

// ViewOf returns an entity with its status.
func (t *Table[T]) ViewOf(e *Entity[T]) any { return t.table.kind.view(&e.entity) }

// Create adds an entity for management, and returns its ID.
func (t *Table[T]) Create(v T) (uint64, error) { return t.table.put(&v, false) }

// CreateAny implements AnyTable.
func (t *Table[T]) CreateAny(v any) (uint64, error) { return t.Create(v.(T)) }

// Set is like Create, but replaces an entity with the same key.
func (t *Table[T]) Set(v T) (uint64, error) { return t.table.put(&v, true) }

// Delete removes an entity for management. It returns notFound if there is none.
func (t *Table[T]) Delete(id uint64, notFound error) error { return t.table.delete(id, notFound) }

// Forget removes an entity that an abort cannot restore. The next load adds its section again.
func (t *Table[T]) Forget(live any) { t.table.forget(live) }

// Failed adds the step's entity and operation to the error of a reload, since a reload can have many steps.
func (t *Table[T]) Failed(tx *Tx, s Step[T], err error) error {
	return t.table.failed(tx, step{Old: untyped(s.Old), New: untyped(s.New)}, err)
}

func untyped[T any](e *Entity[T]) *entity {
	if e == nil {
		return nil
	}
	return &e.entity
}

// Map returns f of each entity, ordered by ID.
func Map[T, V any](t *Table[T], f func(*Entity[T]) V) (list []V) {
	for _, e := range t.All() {
		list = append(list, f(e))
	}
	return list
}

// Views returns the result of the handler's View for each entity, ordered by ID.
func Views[V, T any](t *Table[T]) []V {
	return Map(t, func(e *Entity[T]) V { return t.ViewOf(e).(V) })
}
