package management

import "strings"

// finder returns a function that looks up an entity in an index, whose value for an entity is key.
func finder[T any](d *Desk, section, index string, key func(*T) string) func(string) (T, bool) {
	return func(value string) (T, bool) {
		v, found := d.router.Find(section, index, value)
		e, ok := v.(T)
		return e, found && ok && key(&e) == value
	}
}

// createNumbered creates an entity whose identity is its number.
func (d *Desk) createNumbered(section string, entity any) (identity string, err error) {
	id, err := d.router.Create(section, entity)
	return identityOf(id), err
}

// storedKind is a listedKind of configuration entities with numbers, of which there may be thousands.
func storedKind[T any](d *Desk, section string, all func() []T, key func(*T) (id uint64, name string), values func(*T) map[string]any) *kind {
	identity := func(e *T) string { id, _ := key(e); return identityOf(id) }
	nameOf := func(e *T) string { id, name := key(e); return nameOr(name, section, id) }
	byID := finder(d, section, "id", identity)
	byName := finder(d, section, "name", nameOf)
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
