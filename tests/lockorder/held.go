package lockorder

import "sync"

// A mutexType identifies an instantiation of Mutex or RWMutex. Its value is a nil pointer of that type.
type mutexType interface{ class() *class }

// A hold records that a goroutine holds, or is waiting for, a lock of a class.
type hold struct {
	goroutine uintptr
	class     *class
	next      *hold
}

// A bucket has the holds of the goroutines that hash to it, guarded by mu. The race detector sees neither mu (hideSync) nor
// the lists (go:norace). The holds are in linked lists, because the runtime reports map accesses and append to the race
// detector even in a go:norace function.
type bucket struct {
	mu         sync.Mutex
	held, free *hold
	known      [64]struct {
		mutex mutexType
		class *class
	}
}

const bucketBits = 8

var buckets [1 << bucketBits]bucket

// lockBucket returns the calling goroutine and its bucket, locked.
func lockBucket() (uintptr, *bucket) {
	g := goroutine()
	b := &buckets[uint64(g)*0x9e3779b97f4a7c15>>(64-bucketBits)] // Fibonacci hashing
	hideSync()
	b.mu.Lock()
	return g, b
}

func (b *bucket) unlock() {
	b.mu.Unlock()
	showSync()
}

// acquire records that the goroutine takes a lock of type t, and panics if the order forbids that.
//
//go:norace
func acquire(t mutexType) {
	g, b := lockBucket()
	defer b.unlock()
	c := b.class(t)
	if held := b.conflict(g, c); held != nil {
		panic("BUG: " + c.name + " is locked under " + held.name + ", against the order in links/doc.go")
	}
	b.add(g, c)
}

// record is acquire without the check.
func record(t mutexType) {
	g, b := lockBucket()
	defer b.unlock()
	b.add(g, b.class(t))
}

//go:norace
func release(t mutexType) {
	g, b := lockBucket()
	defer b.unlock()
	if c := b.class(t); !b.remove(g, c) {
		panic("BUG: " + c.name + " is unlocked by a goroutine that does not hold it")
	}
}

// class caches t.class, whose reflection is slow under the race detector.
//
//go:norace
func (b *bucket) class(t mutexType) *class {
	for i := range b.known {
		k := &b.known[i]
		if k.class == nil {
			k.mutex, k.class = t, t.class()
		}
		if k.mutex == t {
			return k.class
		}
	}
	return t.class()
}

// conflict returns a class that g holds and under which c may not be taken, or nil.
//
//go:norace
func (b *bucket) conflict(g uintptr, c *class) *class {
	for h := b.held; h != nil; h = h.next {
		if h.goroutine == g && !h.class.below[c.name] {
			return h.class
		}
	}
	return nil
}

//go:norace
func (b *bucket) add(g uintptr, c *class) {
	h := b.free
	if h == nil {
		h = new(hold)
	}
	b.free = h.next
	h.goroutine, h.class, h.next = g, c, b.held
	b.held = h
}

//go:norace
func (b *bucket) remove(g uintptr, c *class) bool {
	for at := &b.held; *at != nil; at = &(*at).next {
		if h := *at; h.goroutine == g && h.class == c {
			*at = h.next
			h.next, b.free = b.free, h
			return true
		}
	}
	return false
}
