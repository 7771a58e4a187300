package store

import (
	"fmt"
	"reflect"
	"slices"

	"sluice/router/control/config"
)

// A kind gives a table access to its Type and Handler without their type parameter. Each value is a *T.
type kind interface {
	options() options
	values(*config.Config) []any
	export(*config.Config)
	key(value any) string
	unique(value any) Ref
	refs(value any) []Ref
	// newEntity returns an entity with a copy of the value.
	newEntity(key string, value any, sum digest) *entity
	// refresh returns the successor of an entity that Type.Refresh changes, and otherwise nil.
	refresh(*config.Config, *entity) *entity

	validate(tx *Tx, value any) error
	prepare(*Tx, step) error
	batch(*Tx, []step) error
	stop(*entity)
	start(*entity)
	view(*entity) any
}

// options are the flags of a Type, which its owner may change after Add.
type options struct{ InPlace, Cascade, SharedKeys, Renumber, HasRefs bool }

// Add adds a table to a store that is not in use yet.
func Add[T any](s *Store, typ Type[T]) *Table[T] {
	t := &Table[T]{Type: typ}
	t.table = newTable(s, typ.Section, kindOf[T]{t}, reflect.TypeFor[T]())
	if t.Key == nil {
		t.Key = func(v *T) string { return t.table.nameOf(v) }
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

// kindOf implements kind. No struct field has this type, so its methods are compiled only in the packages that call Add.
type kindOf[T any] struct{ t *Table[T] }

func (k kindOf[T]) options() options {
	t := k.t
	return options{t.InPlace, t.Cascade, t.SharedKeys, t.Renumber, t.Refs != nil}
}

func (k kindOf[T]) values(c *config.Config) (list []any) {
	sections := k.t.From(c)
	for i := range sections {
		list = append(list, &sections[i])
	}
	return list
}

func (k kindOf[T]) export(c *config.Config) { *field[T](c) = k.t.Values() }

func (k kindOf[T]) key(value any) string { return k.t.Key(value.(*T)) }

func (k kindOf[T]) unique(value any) Ref {
	if k.t.Unique == nil {
		return Ref{}
	}
	return k.t.Unique(value.(*T))
}

func (k kindOf[T]) refs(value any) []Ref {
	if k.t.Refs == nil {
		return nil
	}
	return slices.DeleteFunc(k.t.Refs(value.(*T)), empty)
}

func (kindOf[T]) newEntity(key string, value any, sum digest) *entity {
	e := &Entity[T]{Value: *value.(*T)}
	e.entity = entity{Key: key, outer: e, value: &e.Value, sum: sum}
	return &e.entity
}

func (k kindOf[T]) refresh(c *config.Config, e *entity) *entity {
	if k.t.Refresh == nil {
		return nil
	}
	v := *e.value.(*T)
	if !k.t.Refresh(c, &v) {
		return nil
	}
	return k.newEntity(e.Key, &v, e.sum)
}

func (k kindOf[T]) validate(tx *Tx, value any) error {
	if k.t.Validate == nil {
		return nil
	}
	return k.t.Validate(tx, value.(*T))
}

func (k kindOf[T]) prepare(tx *Tx, s step) (err error) {
	if s.New != nil && k.t.handler.Prepare != nil {
		s.New.Live, err = k.t.handler.Prepare(tx, Step[T]{typed[T](s.Old), typed[T](s.New)})
	}
	return err
}

func (k kindOf[T]) batch(tx *Tx, steps []step) error {
	if k.t.handler.Batch == nil {
		return nil
	}
	var list []Step[T]
	for _, s := range steps {
		list = append(list, Step[T]{typed[T](s.Old), typed[T](s.New)})
	}
	return k.t.handler.Batch(tx, list)
}

func (k kindOf[T]) stop(e *entity) {
	if e != nil && k.t.handler.Stop != nil {
		k.t.handler.Stop(typed[T](e))
	}
}

func (k kindOf[T]) start(e *entity) {
	if e != nil && k.t.handler.Start != nil {
		k.t.handler.Start(typed[T](e))
	}
}

func (k kindOf[T]) view(e *entity) any {
	if k.t.handler.View == nil {
		return typed[T](e).Value
	}
	return k.t.handler.View(typed[T](e))
}
