package filter

import (
	"bytes"
	"cmp"
	"math"
	"slices"
)

// A point is the position of a value in a total order of all values. Within one kind it is the order of comparisons, except
// that close integers may share a point.
type point struct {
	kind   kind // kindDouble for all numbers
	number float64
	bytes  []byte
}

func (p *point) compare(q *point) int {
	switch {
	case p.kind != q.kind:
		return cmp.Compare(p.kind, q.kind)
	case p.number != q.number:
		return cmp.Compare(p.number, q.number)
	case p.kind == kindDouble:
		return 0
	}
	return bytes.Compare(p.bytes, q.bytes)
}

// An interval includes both its ends.
type interval struct{ low, high point }

// interval covers the points of all values that equal v. A large float equals
// every integer that rounds to it.
func (v *value) interval() interval {
	if !v.kind.numeric() {
		p := point{v.kind, float64(v.bits), v.bytes}
		return interval{p, p}
	}
	low := v.promoted(kindDouble)
	high := low
	if v.largeFloat() {
		low = float64(math.Nextafter32(float32(low), float32(math.Inf(-1))))
		high = float64(math.Nextafter32(float32(high), float32(math.Inf(1))))
	}
	return interval{point{kind: kindDouble, number: low}, point{kind: kindDouble, number: high}}
}

// wholeKind covers all values of the kind of a point.
func wholeKind(k kind) interval {
	return interval{point{kind: k, number: math.Inf(-1)}, point{kind: k, number: math.Inf(1)}}
}

// withPrefix covers the strings that begin with prefix.
func withPrefix(prefix []byte) interval {
	i := interval{point{kind: kindString, bytes: prefix}, wholeKind(kindString).high}
	if last := len(prefix) - 1; prefix[last] < math.MaxUint8 {
		i.high = point{kind: kindString, bytes: append(slices.Clip(prefix[:last]), prefix[last]+1)}
	}
	return i
}

func (i interval) halfOpen() bool { return math.IsInf(i.low.number, 0) || math.IsInf(i.high.number, 0) }

// intersect returns an interval that overlaps every interval which overlaps both i
// and j. If they are disjoint, that is the gap between them.
func (i interval) intersect(j interval) interval {
	if j.low.compare(&i.low) > 0 {
		i.low = j.low
	}
	if j.high.compare(&i.high) < 0 {
		i.high = j.high
	}
	if i.low.compare(&i.high) > 0 {
		return interval{i.high, i.low}
	}
	return i
}

// union sorts the intervals in place, and merges those that overlap.
func union(intervals []interval) []interval {
	slices.SortFunc(intervals, func(i, j interval) int { return i.low.compare(&j.low) })
	merged := intervals[:1]
	for _, i := range intervals[1:] {
		if last := &merged[len(merged)-1]; i.low.compare(&last.high) > 0 {
			merged = append(merged, i)
		} else if i.high.compare(&last.high) > 0 {
			last.high = i.high
		}
	}
	return merged
}
