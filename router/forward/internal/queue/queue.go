package queue

import (
	"iter"
	"math/bits"
	"slices"
	"sort"
	"sync"
)

// Priorities is the number of priorities. The highest goes first.
const Priorities = 10

// A Queue holds entries by priority, and within a priority in order of arrival. It has no lock. The
// zero value is empty, and an empty queue holds no memory.
type Queue[T any] struct {
	levels *levels[T] // nil while the queue is empty
}

type levels[T any] struct {
	used uint16 // a bit for each priority that has entries
	of   [Priorities]level[T]
}

// A level has the entries of one priority in items[head:].
type level[T any] struct {
	items []T
	head  int
}

// maxPooled is the largest capacity that a level keeps when it is empty.
const maxPooled = 64

var levelsPool sync.Pool

// itemPools hold the slices of long levels, indexed by the logarithm of their capacity, since a busy queue fills and
// empties hundreds of times a second.
var itemPools [13]sync.Pool

// Empty reports whether the queue has no entries.
func (q *Queue[T]) Empty() bool { return q.levels == nil }

// Priority is that of the first entry; 0 if there is none.
func (q *Queue[T]) Priority() uint8 {
	if q.Empty() {
		return 0
	}
	return uint8(bits.Len16(q.levels.used) - 1)
}

// Push adds an entry behind the others of its priority.
func (q *Queue[T]) Push(priority uint8, v T) {
	l := q.level(priority)
	switch {
	case len(l.items) < cap(l.items):
	case l.head > 0 && l.head >= len(l.items)/2:
		l.slide()
	case len(l.items) >= maxPooled/2:
		l.grow()
	}
	l.items = append(l.items, v)
}

// PutBack returns entries of one priority that were taken out, and are in order. Each goes in front of
// the first entry that it is older than.
func (q *Queue[T]) PutBack(priority uint8, back []T, older func(a, b *T) bool) {
	if len(back) == 0 {
		return
	}
	l := q.level(priority)
	for from := l.head; len(back) > 0; {
		at := from + sort.Search(len(l.items)-from, func(i int) bool { return older(&back[0], &l.items[from+i]) })
		n := 1
		for n < len(back) && (at == len(l.items) || older(&back[n], &l.items[at])) {
			n++
		}
		l.items = slices.Insert(l.items, at, back[:n]...)
		from = at + n
		back = back[n:]
	}
}

// Insert puts an entry at a position among those of its priority.
func (q *Queue[T]) Insert(priority uint8, position int, v T) {
	l := q.level(priority)
	l.items = slices.Insert(l.items, l.head+position, v)
}

// Peek returns the first entry, which is valid until the queue changes. The queue must not be empty.
func (q *Queue[T]) Peek() *T {
	l := &q.levels.of[q.Priority()]
	return &l.items[l.head]
}

// Front returns the entries of the highest priority, which are valid until the queue changes. The queue must not be empty.
func (q *Queue[T]) Front() []T {
	l := &q.levels.of[q.Priority()]
	return l.items[l.head:]
}

// Pop removes the first entry, and returns it. The queue must not be empty.
func (q *Queue[T]) Pop() T {
	priority := q.Priority()
	l := &q.levels.of[priority]
	var v T
	v, l.items[l.head] = l.items[l.head], v
	l.head++
	q.tidy(priority)
	return v
}

// Remove calls meant for each entry in order, and removes the entries for which it returns true. The function meant must
// not use the queue.
func (q *Queue[T]) Remove(meant func(*T) bool) {
	for p := int(q.Priority()); p >= 0 && !q.Empty(); p-- {
		l := &q.levels.of[p]
		kept := l.items[:l.head]
		for i := l.head; i < len(l.items); i++ {
			if !meant(&l.items[i]) {
				kept = append(kept, l.items[i])
			}
		}
		clear(l.items[len(kept):])
		l.items = kept
		q.tidy(uint8(p))
	}
}

// Promote raises to priority each lower entry for which meant returns true, and the entries in front of it within its own
// priority. They go behind the entries that already have that priority, and keep their order.
func (q *Queue[T]) Promote(priority uint8, meant func(*T) bool) {
	for p := int(priority) - 1; p >= 0 && !q.Empty(); p-- {
		l := &q.levels.of[p]
		end := len(l.items)
		for end > l.head && !meant(&l.items[end-1]) {
			end--
		}
		if end > l.head {
			to := q.level(priority)
			to.items = append(to.items, l.items[l.head:end]...)
			clear(l.items[l.head:end])
			l.head = end
			q.tidy(uint8(p))
		}
	}
}

// Levels yields the entries of each priority that has any, highest first. The caller may change entries,
// but not the queue.
func (q *Queue[T]) Levels() iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for p := int(q.Priority()); p >= 0 && !q.Empty(); p-- {
			if l := &q.levels.of[p]; l.head < len(l.items) && !yield(l.items[l.head:]) {
				return
			}
		}
	}
}

// level returns the level to which the caller adds entries.
func (q *Queue[T]) level(priority uint8) *level[T] {
	if q.levels == nil {
		q.levels, _ = levelsPool.Get().(*levels[T])
		if q.levels == nil {
			q.levels = new(levels[T])
		}
	}
	q.levels.used |= 1 << priority
	return &q.levels.of[priority]
}

// tidy frees the memory of a level that has become empty, and of the whole queue if that was the last level.
func (q *Queue[T]) tidy(priority uint8) {
	l := &q.levels.of[priority]
	if l.head < len(l.items) {
		return
	}
	l.items = l.items[:0]
	l.head = 0
	if cap(l.items) > maxPooled {
		l.replace(nil)
	}
	q.levels.used &^= 1 << priority
	if q.levels.used == 0 {
		levelsPool.Put(q.levels)
		q.levels = nil
	}
}

// slide moves the entries to the beginning of their memory.
func (l *level[T]) slide() {
	n := copy(l.items, l.items[l.head:])
	clear(l.items[n:])
	l.items = l.items[:n]
	l.head = 0
}

// grow moves the entries to more memory, unless they are too many for the pools.
func (l *level[T]) grow() {
	class := bits.Len(uint(cap(l.items)))
	if class >= len(itemPools) {
		return
	}
	var items []T
	if pooled, ok := itemPools[class].Get().(*[]T); ok {
		items = *pooled
	} else {
		items = make([]T, 0, 1<<class)
	}
	items = append(items, l.items[l.head:]...)
	clear(l.items)
	l.replace(items)
}

// replace recycles the memory of the level, which holds no entries any more.
func (l *level[T]) replace(items []T) {
	if class := bits.Len(uint(cap(l.items))) - 1; class < len(itemPools) && cap(l.items) == 1<<class {
		old := l.items[:0]
		itemPools[class].Put(&old)
	}
	l.items = items
	l.head = 0
}
