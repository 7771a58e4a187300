package management

import (
	"reflect"
	"slices"

	"sluice/amqp/encoding"
)

// pinnedBytes estimates the strings that an entry of a list keeps alive.
const pinnedBytes = 48

// A list is the entities of one moment, in a stable order. Their rows are made on demand.
type list struct {
	len      int
	bytes    int64 // an estimate of the memory that the list holds
	identity func(i int) string
	reader   func(names []string) rowReader
	// sparse says that many entries have no row, so that an offset is not an index.
	sparse bool
	// totals sums over all entities. It is nil for most kinds.
	totals func() encoding.Map
	// extend adds further entries, if there are any. It is nil once the list is complete.
	extend func()
}

// A rowReader returns the selected attributes of entry i, or false if the entity no longer exists. The row is valid until
// the next call.
type rowReader func(i int) ([]any, bool)

// all lists the entities of the kind.
func (k *kind) all() *list {
	if k.snapshot != nil {
		return k.snapshot()
	}
	ids := k.list()
	return k.listOf(ids, func(i int, to []any) ([]any, bool) { return k.row(ids[i], to) })
}

// listOf returns a list whose rows can only be made whole, in the order of k.columns.
func (k *kind) listOf(ids []string, whole func(i int, to []any) ([]any, bool)) *list {
	l := &list{len: len(ids), bytes: sizeOf(ids), identity: func(i int) string { return ids[i] }}
	l.reader = func(names []string) rowReader {
		var scratch []any
		project := k.projection(names)
		return func(i int) ([]any, bool) {
			row, ok := whole(i, scratch)
			if !ok {
				return nil, false
			}
			scratch = row
			return project(row), true
		}
	}
	return l
}

// projection returns a function that picks attributes from a whole row. Those that the kind lacks are null.
func (k *kind) projection(names []string) func(whole []any) []any {
	at := make([]int, len(names))
	row := make([]any, len(names))
	for i, name := range names {
		at[i] = k.column(name)
	}
	return func(whole []any) []any {
		for i, column := range at {
			if column >= 0 {
				row[i] = whole[column]
			}
		}
		return row
	}
}

func sizeOf[T any](entries []T) int64 {
	return int64(cap(entries))*int64(reflect.TypeFor[T]().Size()) + int64(len(entries))*pinnedBytes
}

// getters compute the attributes of an entity one by one, so that a long list costs only the columns that are read.
type getters[T any] map[string]func(*T) any

// values returns all attributes.
func (g getters[T]) values(e *T) map[string]any {
	values := make(map[string]any, len(g))
	for name, get := range g {
		values[name] = get(e)
	}
	return values
}

// reader returns a function for list.reader. The function entry returns the entity at an index, or nil if it no longer
// exists.
func (g getters[T]) reader(k *kind, entry func(i int) *T) func([]string) rowReader {
	return func(names []string) rowReader {
		get := make([]func(*T) any, len(names))
		row := make([]any, len(names))
		for i, name := range names {
			get[i] = g[name]
			if name == "type" {
				row[i] = k.full()
			}
		}
		return func(i int) ([]any, bool) {
			e := entry(i)
			if e == nil {
				return nil, false
			}
			for column, value := range get {
				if value != nil {
					row[column] = value(e)
				}
			}
			return row, true
		}
	}
}

// indexedKind is like the function indexedKind, but its lists compute only the requested columns, with the getters.
func (g getters[T]) indexedKind(name string, all func() []uint64, get func(uint64) (T, bool)) *kind {
	k := indexedKind(name, all, get, g.values)
	k.snapshot = func() *list {
		ids := all()
		return g.numberedList(k, &ids, get)
	}
	return k
}

// numberedList lists the entities with the given numbers. The caller may append to *ids, and then updates the list's length.
func (g getters[T]) numberedList(k *kind, ids *[]uint64, get func(uint64) (T, bool)) *list {
	return &list{
		len: len(*ids), bytes: 8 * int64(cap(*ids)), identity: func(i int) string { return identityOf((*ids)[i]) },
		reader: g.fetching(k, func(i int) (T, bool) { return get((*ids)[i]) }),
	}
}

// fetching is like reader, for entities that are looked up when their row is read.
func (g getters[T]) fetching(k *kind, get func(i int) (T, bool)) func([]string) rowReader {
	current := new(T)
	return g.reader(k, func(i int) *T {
		var ok bool
		*current, ok = get(i)
		if !ok {
			return nil
		}
		return current
	})
}

// sliceList lists entities that have been looked at already.
func (g getters[T]) sliceList(k *kind, entities []T, identity func(*T) string) *list {
	return &list{
		len: len(entities), bytes: sizeOf(entities), identity: func(i int) string { return identity(&entities[i]) },
		reader: g.reader(k, func(i int) *T { return &entities[i] }),
	}
}

// when returns v if known is true, and otherwise nil, which is encoded as null.
func when[T any](known bool, v T) any {
	if known {
		return v
	}
	return nil
}

// joined lists the entities of several kinds. It omits the rows in which all of the columns are null. The entity counts in
// the router's row are taken from this list.
func joined(kinds []*kind, columns []string) *list {
	l := &list{sparse: true}
	parts := make([]*list, len(kinds))
	ends := make([]int, len(kinds))
	counts := make(map[string]int)
	for i, k := range kinds {
		parts[i] = k.all()
		l.len += parts[i].len
		l.bytes += parts[i].bytes
		ends[i], counts[k.name()] = l.len, parts[i].len
	}
	l.reader = func(names []string) rowReader {
		readers := make([]rowReader, len(kinds))
		for i, k := range kinds {
			read := parts[i].reader(k.columns)
			shown := k.projection(columns)
			project := k.projection(names)
			readers[i] = func(entry int) ([]any, bool) {
				row, ok := read(entry)
				if !ok {
					return nil, false
				}
				k.qualify(row, counts)
				return project(row), slices.ContainsFunc(shown(row), func(v any) bool { return v != nil })
			}
		}
		return func(i int) ([]any, bool) {
			part, _ := slices.BinarySearch(ends, i+1)
			return readers[part](i - ends[part] + parts[part].len)
		}
	}
	return l
}
