package quota

import (
	"runtime"
	"sync/atomic"

	"sluice/buffers"
)

const (
	// minRoutingBytes has room for the largest routing message, and for changes of addresses meanwhile.
	minRoutingBytes = 18 << 20
	// alwaysRoutingBytes is how many bytes of routing messages are admitted however little memory is free.
	alwaysRoutingBytes = 2 << 20
)

// Routing limits the memory for the large routing messages that a router holds: messages that are arriving, that it has not
// read yet, or that wait for a neighbour. A router lists all its addresses in one message, so these come in sizes of up to
// 16 MiB. A message that does not fit is dropped, and the protocol repeats it. Routing is safe for concurrent use.
type Routing struct {
	ledger *Ledger
	holder *buffers.Holder

	garbage    atomic.Int64 // bytes that are released once they have been collected
	collecting atomic.Bool
}

// Routing returns the limiter for the routing messages of the ledger's router.
func (l *Ledger) Routing() *Routing { return &l.routing }

// Limit is how many bytes the messages may take together; 0 for any number.
func (r *Routing) Limit() int64 {
	if limit := r.ledger.pool.Limit(); limit > 0 {
		return max(limit/4, minRoutingBytes)
	}
	return 0
}

// Routing messages may exceed the pool's limit by the limit divided by these numbers, while they are held and while they
// are decoded. They then use memory that is otherwise left for garbage.
const (
	heldExcess    = 16
	decodedExcess = 4
)

// FitsDecoded reports whether there is room for n more bytes for the few milliseconds in which a message is read.
func (r *Routing) FitsDecoded(n int64) bool {
	return n <= alwaysRoutingBytes || r.fits(n, decodedExcess)
}

func (r *Routing) fits(n, excess int64) bool {
	pool := r.ledger.pool
	return pool.Limit() == 0 || pool.Free()-n >= -pool.Limit()/excess
}

// Take charges n bytes if there is room.
func (r *Routing) Take(n int64) bool {
	l := r.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	total, limit := l.routingBytes+n, r.Limit()
	if bounded := limit > 0 && total > alwaysRoutingBytes; bounded && (total > limit || !r.fits(n, heldExcess)) {
		return false
	}
	l.routingBytes += n
	r.holder.Reserve(n)
	return true
}

// Release undoes Take. If n is an eighth of the memory limit or more, the bytes are released only after a garbage
// collection: otherwise the next message would be allocated while this one still takes memory.
func (r *Routing) Release(n int64) {
	if limit := r.ledger.pool.Limit(); limit == 0 || n < limit/8 {
		r.release(n)
		return
	}
	r.garbage.Add(n)
	if !r.collecting.Swap(true) {
		go r.collect()
	}
}

func (r *Routing) collect() {
	for {
		n := r.garbage.Swap(0)
		runtime.GC()
		r.release(n)
		r.collecting.Store(false)
		if r.garbage.Load() == 0 || r.collecting.Swap(true) {
			return
		}
	}
}

func (r *Routing) release(n int64) {
	l := r.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.routingBytes -= n
	r.holder.Reserve(-n)
}

// MaxKey is the length of the longest key that routers announce to each other, in every release. Longer addresses stay local.
const MaxKey = 4096
