package management

import "strings"

// An entityStore is a Router with indexes. Other routers are searched through their lists.
type entityStore interface {
	// Find returns an entity by "id", "name", "key" or "address", in the type of the Router's list.
	Find(section, by, value string) (any, bool)
	Create(section string, entity any) (id uint64, err error)
}

// finder returns a function that looks up an entity in an index, whose value for an entity is key.
func finder[T any](d *Desk, section, index string, all func() []T, key func(*T) string) func(string) (T, bool) {
	return func(value string) (e T, ok bool) {
		if s, indexed := d.router.(entityStore); indexed {
			v, found := s.Find(section, index, value)
			e, ok = v.(T)
			return e, found && ok && key(&e) == value
		}
		list := all()
		for i := range list {
			if key(&list[i]) == value {
				return list[i], true
			}
		}
		return e, false
	}
}

// createIn creates an entity whose method of Router cannot return an error, which a store can.
func createIn[T any](d *Desk, section string, entity T, create func(T) uint64) (identity string, err error) {
	if s, ok := d.router.(entityStore); ok {
		id, err := s.Create(section, entity)
		return identityOf(id), err
	}
	return identityOf(create(entity)), nil
}

// storedKind is a listedKind of configuration entities with numbers, of which there may be thousands.
func storedKind[T any](d *Desk, section string, all func() []T, key func(*T) (id uint64, name string), values func(*T) map[string]any) *kind {
	identity := func(e *T) string { id, _ := key(e); return identityOf(id) }
	nameOf := func(e *T) string { id, name := key(e); return nameOr(name, section, id) }
	byID := finder(d, section, "id", all, identity)
	byName := finder(d, section, "name", all, nameOf)
	k := listedKind("router.config."+section, all, identity, values)
	lookUp(k, byID, values)
	k.named = func(name string) (string, bool) {
		e, ok := byName(name)
		if number, generated := strings.CutPrefix(name, section+"/"); !ok && generated {
			e, ok = byID(identityOf(numberOf(number) + 1))
		}
		return identity(&e), ok && nameOf(&e) == name
	}
	return k
}
