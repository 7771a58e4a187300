package indexed

import (
	"iter"
	"math/bits"
)

// A Key orders the members of a Heap, lowest first, by its first number and then by its second.
type Key [2]int64

// A Heap is a priority queue. Members with equal keys are ordered by when they got their key.
type Heap[V any] struct {
	slots  []heapSlot[V]
	serial uint64
}

type heapSlot[V any] struct {
	key    Key
	serial uint64
	pos    *int32
	value  V
}

func (s *heapSlot[V]) before(o *heapSlot[V]) bool {
	switch {
	case s.key[0] != o.key[0]:
		return s.key[0] < o.key[0]
	case s.key[1] != o.key[1]:
		return s.key[1] < o.key[1]
	}
	return s.serial < o.serial
}

// Len is the number of members.
func (h *Heap[V]) Len() int { return len(h.slots) }

// First returns the member with the lowest key, if there is any.
func (h *Heap[V]) First() (v V, key Key, ok bool) {
	if len(h.slots) == 0 {
		return v, key, false
	}
	return h.slots[0].value, h.slots[0].key, true
}

// UpTo yields the members whose keys begin with at most limit, in no particular order. The heap must not change meanwhile.
func (h *Heap[V]) UpTo(limit int64) iter.Seq[V] {
	return func(yield func(V) bool) {
		for i := 1; ; i++ { // a walk in pre-order, with positions from 1
			for ; i <= len(h.slots) && h.slots[i-1].key[0] <= limit; i *= 2 {
				if !yield(h.slots[i-1].value) {
					return
				}
			}
			if i >>= bits.TrailingZeros(^uint(i)); i == 0 { // up from right children
				return
			}
		}
	}
}

// Key returns the key of the member at pos.
func (h *Heap[V]) Key(pos int32) Key { return h.slots[pos-1].key }

// Put adds v, which stores its position in pos, or changes its key.
func (h *Heap[V]) Put(v V, pos *int32, key Key) {
	if *pos == 0 {
		h.slots = append(h.slots, heapSlot[V]{})
		*pos = int32(len(h.slots))
	} else if h.Key(*pos) == key {
		return
	}
	h.serial++
	h.place(int(*pos-1), heapSlot[V]{key, h.serial, pos, v})
}

// Remove takes out the member that stores its position in pos. It does nothing for a non-member.
func (h *Heap[V]) Remove(pos *int32) {
	if *pos == 0 {
		return
	}
	i := int(*pos - 1)
	n := len(h.slots) - 1
	last := h.slots[n]
	h.slots[n] = heapSlot[V]{}
	h.slots, *pos = h.slots[:n], 0
	if i < n {
		h.place(i, last)
	}
}

// place fills the gap at i, and puts s where it belongs.
func (h *Heap[V]) place(i int, s heapSlot[V]) {
	for i > 0 && s.before(&h.slots[(i-1)/2]) {
		h.set(i, h.slots[(i-1)/2])
		i = (i - 1) / 2
	}
	for child := 2*i + 1; child < len(h.slots); child = 2*i + 1 {
		if child+1 < len(h.slots) && h.slots[child+1].before(&h.slots[child]) {
			child++
		}
		if !h.slots[child].before(&s) {
			break
		}
		h.set(i, h.slots[child])
		i = child
	}
	h.set(i, s)
}

func (h *Heap[V]) set(i int, s heapSlot[V]) {
	h.slots[i] = s
	*s.pos = int32(i + 1)
}
