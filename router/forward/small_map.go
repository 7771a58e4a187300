package forward

// A smallMap is a map that needs no allocation for its first entry. Most addresses have one sender and one edge connection at
// most, and a Go map with one entry takes about 200 bytes. The zero key cannot be stored. The methods that only read may be
// called on nil.
type smallMap[K comparable, V any] struct {
	key   K // the zero value unless there is exactly one entry, and many is nil
	value V
	many  map[K]V // all entries, once there have been two at a time
}

func (m *smallMap[K, V]) len() int {
	var none K
	switch {
	case m == nil:
		return 0
	case m.key != none:
		return 1
	}
	return len(m.many)
}

// lookup returns the value for key, and reports whether there is one.
func (m *smallMap[K, V]) lookup(key K) (value V, found bool) {
	var none K
	switch {
	case m == nil, key == none:
	case m.key == key:
		return m.value, true
	default:
		value, found = m.many[key]
	}
	return value, found
}

// get returns the value for key, or the zero value.
func (m *smallMap[K, V]) get(key K) V {
	value, _ := m.lookup(key)
	return value
}

func (m *smallMap[K, V]) set(key K, value V) {
	switch {
	case m.many != nil:
		m.many[key] = value
	case m.len() == 0, m.key == key:
		m.key = key
		m.value = value
	default:
		*m = smallMap[K, V]{many: map[K]V{m.key: m.value, key: value}}
	}
}

func (m *smallMap[K, V]) delete(key K) {
	if m.many != nil {
		delete(m.many, key)
	} else if m.key == key {
		*m = smallMap[K, V]{}
	}
}

// entries iterates over the keys and values, in no particular order.
func (m *smallMap[K, V]) entries(yield func(K, V) bool) {
	switch {
	case m.len() == 0:
	case m.many == nil:
		yield(m.key, m.value)
	default:
		for key, value := range m.many {
			if !yield(key, value) {
				return
			}
		}
	}
}

// setInMap sets the value for key in *m, and first makes the map if it is nil.
func setInMap[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = value
}
