package bubble

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
)

// A fieldPath locates a field through nested structs and pointers. Paths are cached, because looking them up by name each
// time would take most of an audit's time.
type fieldPath struct {
	name  string // such as "incoming.backlog"
	index []int
}

// A row is an entry of the table counters, with its field names resolved to paths.
type row struct {
	zero   [stopped + 1][]fieldPath
	follow []fieldPath
}

var (
	fieldsMu sync.Mutex                      // guards rows and paths
	rows     = make(map[string]*row)         // by type
	paths    = make(map[[2]string]fieldPath) // by type and name
)

func rowOf(t reflect.Type) *row {
	fieldsMu.Lock()
	defer fieldsMu.Unlock()
	r := rows[t.String()]
	if r == nil {
		names := counters[t.String()]
		r = &row{[...][]fieldPath{findPaths(t, names.idle), findPaths(t, names.stopped)}, findPaths(t, names.follow)}
		rows[t.String()] = r
	}
	return r
}

func findPaths(owner reflect.Type, names string) (found []fieldPath) {
	for name := range strings.FieldsSeq(names) {
		p, t := fieldPath{name: name}, owner
		for step := range strings.SplitSeq(name, ".") {
			if t.Kind() == reflect.Pointer {
				t = t.Elem()
			}
			f, exists := t.FieldByName(step)
			if !exists {
				panic(fmt.Sprintf("the audit of package bubble reads %v.%s, which does not exist", owner, name))
			}
			p.index, t = append(p.index, f.Index...), f.Type
		}
		found = append(found, p)
	}
	return found
}

// in returns the field within v. If the path crosses a nil pointer, it returns the zero reflect.Value.
func (p fieldPath) in(v reflect.Value) reflect.Value {
	for _, i := range p.index {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			break
		}
		v = v.Field(i)
	}
	return v
}

func field(v reflect.Value, name string) reflect.Value {
	fieldsMu.Lock()
	defer fieldsMu.Unlock()
	key := [2]string{v.Type().String(), name}
	p, known := paths[key]
	if !known {
		p = findPaths(v.Type(), name)[0]
		paths[key] = p
	}
	return p.in(v)
}

func isEmpty(v reflect.Value) bool {
	if v.Kind() == reflect.Map || v.Kind() == reflect.Slice {
		return v.Len() == 0
	}
	return !v.IsValid() || v.IsZero()
}
