package live

import (
	"cmp"
	"iter"
	"slices"
)

// A linkIndex holds the records of links in the order of their IDs.
type linkIndex struct {
	entries []indexEntry
	removed int // entries without a record
}

type indexEntry struct {
	id     uint64
	record *knownLink
}

// add appends a record, whose ID must be the greatest.
func (x *linkIndex) add(k *knownLink) { x.entries = append(x.entries, indexEntry{k.id, k}) }

func (x *linkIndex) search(id uint64) (int, bool) {
	return slices.BinarySearchFunc(x.entries, id, func(e indexEntry, id uint64) int { return cmp.Compare(e.id, id) })
}

// find returns the record with an ID, or nil.
func (x *linkIndex) find(id uint64) *knownLink {
	if i, ok := x.search(id); ok {
		return x.entries[i].record
	}
	return nil
}

// remove deletes a record, which must be in the index.
func (x *linkIndex) remove(k *knownLink) {
	i, _ := x.search(k.id)
	x.entries[i].record = nil
	x.removed++
	if x.removed > len(x.entries)/2 {
		x.entries = slices.Clone(slices.DeleteFunc(x.entries, func(e indexEntry) bool { return e.record == nil }))
		x.removed = 0
	}
}

// after yields the first count records whose IDs are greater than id, or all of them if count is 0.
func (x *linkIndex) after(id uint64, count int) iter.Seq[*knownLink] {
	return func(yield func(*knownLink) bool) {
		first, _ := x.search(id + 1)
		yielded := 0
		for _, e := range x.entries[first:] {
			if e.record == nil {
				continue
			}
			yielded++
			if !yield(e.record) || yielded == count {
				return
			}
		}
	}
}
