package management

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"sluice/router/control/config"
	"sluice/router/control/schema"
)

// fill makes a row of values by name. The name of an entity defaults to its identity.
func (k *kind) fill(to []any, identity string, values map[string]any) []any {
	to = to[:0]
	for _, name := range k.columns {
		v, ok := values[name]
		switch {
		case ok:
		case name == "identity", name == "name":
			v = identity
		case name == "type":
			v = k.full()
		}
		to = append(to, v)
	}
	return to
}

// configured returns the attributes of a configuration entity as AMQP values, without passwords.
// Extra adds what the configuration does not hold, such as counters, and takes precedence.
func configured[T any](section string, entity *T, extra map[string]any) map[string]any {
	values := config.Values(section, entity)
	for _, a := range schema.ByFileName(section).Attributes {
		switch v, set := values[a.Name]; {
		case a.Hidden:
			delete(values, a.Name)
		case set:
			values[a.Name] = config.AMQPValue(v)
		case a.HasDefault && a.Settable(): // the attribute has no effect, so the entity has no field for it
			values[a.Name] = defaultValue(a)
		}
	}
	maps.Copy(values, extra)
	return values
}

// lookUp sets k.row to a function that finds one entity with get, and makes its row from values.
func lookUp[T any](k *kind, get func(identity string) (T, bool), values func(*T) map[string]any) {
	k.row = func(identity string, to []any) ([]any, bool) {
		e, ok := get(identity)
		if !ok {
			return nil, false
		}
		return k.fill(to, identity, values(&e)), true
	}
}

// prefixed turns a lookup by name into one by an identity that is the name with a prefix.
func prefixed[T any](prefix string, get func(name string) (T, bool)) func(identity string) (T, bool) {
	return func(identity string) (T, bool) {
		e, ok := get(strings.TrimPrefix(identity, prefix))
		return e, ok && strings.HasPrefix(identity, prefix)
	}
}

// indexedKind is a kind whose entities the router looks up by number.
func indexedKind[T any](name string, all func() []uint64, get func(uint64) (T, bool), values func(*T) map[string]any) *kind {
	k := newKind(name)
	k.list = func() []string { return numbers(all()) }
	lookUp(k, func(identity string) (T, bool) { return get(numberOf(identity)) }, values)
	return k
}

// listedKind is a kind whose entities the router returns as one list.
func listedKind[T any](name string, all func() []T, identity func(*T) string, values func(*T) map[string]any) *kind {
	k := newKind(name)
	unique := func() (ids []string, entities []T) { // of entities with the same identity, the last counts
		listed := all()
		at := make(map[string]int, len(listed))
		ids = make([]string, 0, len(listed))
		entities = make([]T, 0, len(listed))
		for i := range listed {
			id := identity(&listed[i])
			if first, seen := at[id]; seen {
				entities[first] = listed[i]
				continue
			}
			at[id], ids, entities = len(ids), append(ids, id), append(entities, listed[i])
		}
		return ids, entities
	}
	k.snapshot = func() *list {
		ids, entities := unique()
		l := k.listOf(ids, func(i int, to []any) ([]any, bool) { return k.fill(to, ids[i], values(&entities[i])), true })
		l.bytes += sizeOf(entities)
		return l
	}
	k.list = func() []string { ids, _ := unique(); return ids }
	k.row = func(id string, to []any) ([]any, bool) {
		list := all()
		for i := range slices.Backward(list) { // CREATE asks for the newest
			if identity(&list[i]) == id {
				return k.fill(to, id, values(&list[i])), true
			}
		}
		return nil, false
	}
	return k
}

func identityOf(id uint64) string { return strconv.FormatUint(id, 10) }

// numberOf is the inverse of identityOf. Other text gives a number that no entity has.
func numberOf(identity string) uint64 {
	id, err := strconv.ParseUint(identity, 10, 64)
	if err != nil {
		return nobody
	}
	return id
}
