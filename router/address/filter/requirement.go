package filter

import (
	"bytes"
	"hash/maphash"
	"math"
	"slices"
)

var seed = maphash.MakeSeed()

// A requirement is a necessary condition of a filter: the value of a field
// overlaps one of some intervals.
type requirement struct {
	field     *node
	intervals []interval // sorted and disjoint
	hashes    []uint64   // distinct; set if the field must equal one of some constants
}

func sameField(a, b *node) bool {
	return a.field == b.field && bytes.Equal(a.value.bytes, b.value.bytes)
}

// largeFloat reports whether v is a float that several integers may round to.
func (v *value) largeFloat() bool {
	return v.kind == kindFloat && math.Abs(v.promoted(kindDouble)) >= 1<<24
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
	return maphash.Comparable(seed, math.Float64bits(f)), !v.largeFloat()
}

// requirements returns requirements that each hold whenever the comparison n is true.
func requirements(n *node) []requirement {
	switch n.op {
	case opIn:
		return equalsOneOf(n.args[0], n.args[1:])
	case opEqual:
		return append(equalsOneOf(n.args[0], n.args[1:]), equalsOneOf(n.args[1], n.args[:1])...)
	case opLess, opLessEqual:
		return notAbove(n.args[0], n.args[1])
	case opGreater, opGreaterEqual:
		return notAbove(n.args[1], n.args[0])
	case opLike:
		if prefix := n.pattern[0][0].literal; n.args[0].op == opField && len(prefix) > 0 {
			return []requirement{{field: n.args[0], intervals: []interval{withPrefix(prefix)}}}
		}
	}
	return nil
}

func equalsOneOf(field *node, constants []*node) []requirement {
	if field.op != opField {
		return nil
	}
	var alternatives []requirement
	for _, c := range constants {
		if c.op != opConstant {
			return nil
		}
		r := requirement{field: field, intervals: []interval{c.value.interval()}}
		if h, ok := c.value.hash(); ok {
			r.hashes = []uint64{h}
		}
		alternatives = append(alternatives, r)
	}
	return []requirement{anyOf(alternatives)}
}

func notAbove(a, b *node) []requirement {
	switch {
	case a.op == opField && b.op == opConstant:
		high := b.value.interval().high
		return []requirement{{field: a, intervals: []interval{{wholeKind(high.kind).low, high}}}}
	case a.op == opConstant && b.op == opField:
		low := a.value.interval().low
		return []requirement{{field: b, intervals: []interval{{low, wholeKind(low.kind).high}}}}
	}
	return nil
}

// requirementsOfAnd returns the requirements of all terms, with the ranges of each field intersected.
func requirementsOfAnd(terms []choice) (all []requirement) {
	for _, term := range terms {
		for _, r := range term.single {
			i := slices.IndexFunc(all, func(o requirement) bool { return r.isRange() && o.isRange() && sameField(r.field, o.field) })
			if i < 0 {
				all = append(all, r)
			} else {
				all[i].intervals[0] = all[i].intervals[0].intersect(r.intervals[0])
			}
		}
	}
	return all
}

func (r *requirement) isRange() bool { return r.hashes == nil && len(r.intervals) == 1 }

// requirementsOfOr returns one requirement for each field that all terms restrict.
func requirementsOfOr(terms []choice) (all []requirement) {
	var byField [][]requirement // one from each term so far
	for n, term := range terms {
		for _, r := range term.single {
			switch i := slices.IndexFunc(byField, func(o []requirement) bool { return sameField(r.field, o[0].field) }); {
			case i < 0 && n == 0:
				byField = append(byField, []requirement{r})
			case i < 0:
			case len(byField[i]) == n:
				byField[i] = append(byField[i], r)
			case len(byField[i]) == n+1 && r.hashes != nil && byField[i][n].hashes == nil:
				byField[i][n] = r
			}
		}
	}
	for _, alternatives := range byField {
		if len(alternatives) == len(terms) {
			all = append(all, anyOf(alternatives))
		}
	}
	return all
}

// anyOf joins requirements of one field.
func anyOf(alternatives []requirement) requirement {
	r := requirement{field: alternatives[0].field}
	hashed := true
	for _, a := range alternatives {
		r.intervals = append(r.intervals, a.intervals...)
		r.hashes = append(r.hashes, a.hashes...)
		hashed = hashed && a.hashes != nil
	}
	slices.Sort(r.hashes)
	r.intervals, r.hashes = union(r.intervals), slices.Compact(r.hashes)
	if !hashed {
		r.hashes = nil
	}
	return r
}
