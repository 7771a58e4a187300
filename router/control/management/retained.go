package management

import (
	"crypto/sha256"
	"slices"
	"time"

	"sluice/buffers"
)

const (
	// maxRetained and maxRetainedBytes bound the number and total size of the values kept between requests. Only a single
	// value may be larger.
	maxRetained      = 64
	maxRetainedBytes = 128 << 20
	// smallRetained is the size of a value that is kept even when memory is short.
	smallRetained = 16 << 10
)

type retainedKey [sha256.Size]byte

// retained caches values that save work for the next request, such as cursors, and charges them to the router's memory
// limit. Any value may be dropped at any time.
type retained struct {
	pool    *buffers.Pool   // nil means the pool of the process
	holder  *buffers.Holder // nil while there are no entries
	entries []retainedEntry // oldest first
}

type retainedEntry struct {
	key     retainedKey
	value   any
	bytes   int64
	expires time.Time
}

// take removes a value and returns it; nil if there is none.
func (r *retained) take(key retainedKey, now time.Time) (value any) {
	r.drop(func(e *retainedEntry) bool {
		if e.key == key && now.Before(e.expires) {
			value = e.value
		}
		return e.key == key
	})
	return value
}

// put stores a value, evicting the oldest values if necessary. It does not store a large value that needs more than half of
// the available memory.
func (r *retained) put(key retainedKey, value any, bytes int64, expires time.Time) {
	r.drop(func(e *retainedEntry) bool { return e.key == key })
	room := int64(maxRetainedBytes)
	if r.pool.Limit() != 0 && bytes > smallRetained {
		available := (r.pool.Available() + r.holder.Held()) / 2
		if bytes > available {
			return
		}
		room = min(room, available)
	}
	count := len(r.entries)
	r.drop(func(e *retainedEntry) bool {
		evict := count >= maxRetained || (min(bytes, e.bytes) > smallRetained && r.holder.Held()+bytes > room)
		if evict {
			count--
		}
		return evict
	})
	if r.holder == nil {
		r.holder = r.pool.NewHolder(buffers.Unlimited, nil)
	}
	r.holder.Charge(bytes)
	r.entries = append(r.entries, retainedEntry{key, value, bytes, expires})
}

// expire drops the expired values and, while memory is short, the large values.
func (r *retained) expire(now time.Time) {
	r.drop(func(e *retainedEntry) bool {
		return !now.Before(e.expires) || (e.bytes > smallRetained && r.pool.Short())
	})
}

func (r *retained) clear() { r.drop(func(*retainedEntry) bool { return true }) }

func (r *retained) drop(unwanted func(*retainedEntry) bool) {
	r.entries = slices.DeleteFunc(r.entries, func(e retainedEntry) bool {
		if !unwanted(&e) {
			return false
		}
		r.holder.Charge(-e.bytes)
		return true
	})
	if len(r.entries) == 0 {
		r.holder.Close()
		r.holder = nil
	}
}
