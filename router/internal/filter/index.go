package filter

import (
	"bytes"
	"hash/maphash"
	"math"
	"slices"
)

var seed = maphash.MakeSeed()

// A requirement is a necessary condition of a filter: a field has one of some
// constant values.
type requirement struct {
	field  *node
	hashes []uint64 // distinct
}

func sameField(a, b *node) bool {
	return a.field == b.field && bytes.Equal(a.value.bytes, b.value.bytes)
}

// hash is the same for values that compare equal. That is impossible for a large
// float, which equals every integer that rounds to it.
func (v *value) hash() (h uint64, ok bool) {
	if !v.kind.numeric() {
		return maphash.Bytes(seed, v.bytes) + v.bits, true
	}
	f := v.promoted(kindDouble)
	if f == 0 { // of either sign
		return 0, true
	}
	return maphash.Comparable(seed, math.Float64bits(f)), v.kind != kindFloat || math.Abs(f) < 1<<24
}

// requirements returns requirements that each hold whenever n is true.
func requirements(n *node) []requirement {
	var r requirement
	switch n.op {
	case opAnd:
		var all []requirement
		for _, arg := range n.args {
			all = append(all, requirements(arg)...)
		}
		return all
	case opOr:
		for _, arg := range n.args {
			options := requirements(arg)
			i := slices.IndexFunc(options, func(o requirement) bool { return r.field == nil || sameField(r.field, o.field) })
			if i < 0 {
				return nil
			}
			r = requirement{options[i].field, append(r.hashes, options[i].hashes...)}
		}
	case opEqual, opIn:
		constants := n.args[1:]
		if r.field = n.args[0]; n.op == opEqual && r.field.op == opConstant {
			r.field, constants = n.args[1], n.args[:1]
		}
		for _, c := range constants {
			h, ok := c.value.hash()
			if !ok || c.op != opConstant || r.field.op != opField {
				return nil
			}
			r.hashes = append(r.hashes, h)
		}
	default:
		return nil
	}
	slices.Sort(r.hashes)
	r.hashes = slices.Compact(r.hashes)
	return []requirement{r}
}
