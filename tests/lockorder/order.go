package lockorder

import (
	_ "embed"
	"reflect"
	"strings"
)

// A class stands for one mutex field of a struct type, across all values of that type.
type class struct {
	name  string // package.Type.field
	field string
	below map[string]bool // the names of the classes that may be taken under it
}

//go:embed order.txt
var order string

// classes are indexed by package.Type, and are read-only after initialization.
var classes = parse(order)

// parse reads order.txt. Each line has the name of a lock, a colon, and the names of the locks that may be taken while it is
// held.
func parse(text string) map[string][]*class {
	byOwner := map[string][]*class{}
	for line := range strings.Lines(text) {
		name, below, _ := strings.Cut(line, ":")
		if strings.HasPrefix(name, "#") {
			continue
		}
		dot := strings.LastIndex(name, ".")
		c := &class{name: name, field: name[dot+1:], below: map[string]bool{}}
		for _, b := range strings.Fields(below) {
			c.below[b] = true
		}
		byOwner[name[:dot]] = append(byOwner[name[:dot]], c)
	}
	return byOwner
}

// classOf returns the class of owner's field that has the type mutex.
func classOf(owner, mutex reflect.Type) *class {
	candidates := classes[owner.String()]
	if len(candidates) == 1 {
		return candidates[0]
	}
	for _, c := range candidates {
		if f, ok := owner.FieldByName(c.field); ok && f.Type == mutex {
			return c
		}
	}
	panic("BUG: the lock of " + owner.String() + " is not in tests/lockorder/order.txt")
}
