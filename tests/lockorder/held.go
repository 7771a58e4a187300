package lockorder

import "sync"

// A hold says that a goroutine has a lock of a class, or waits for it.
type hold struct {
	goroutine uintptr
	class     *class
	next      *hold
}

// A bucket has the holds of the goroutines that hash to it. The race detector sees neither its mutex
// nor, through go:norace, its lists. They are linked because the runtime reports the use of maps and append.
type bucket struct {
	mu         sync.Mutex
	held, free *hold
	_          [40]byte // buckets do not share cache lines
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

// acquire records that the goroutine takes a lock of class c, and panics if the order forbids that.
func acquire(c *class) {
	g, b := lockBucket()
	held := b.conflict(g, c)
	if held == nil {
		b.add(g, c)
	}
	b.unlock()
	if held != nil {
		panic("BUG: " + c.name + " is locked under " + held.name + ", against the order in links/doc.go")
	}
}

// record is acquire without the check.
func record(c *class) {
	g, b := lockBucket()
	b.add(g, c)
	b.unlock()
}

func release(c *class) {
	g, b := lockBucket()
	found := b.remove(g, c)
	b.unlock()
	if !found {
		panic("BUG: " + c.name + " is unlocked by a goroutine that does not hold it")
	}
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
