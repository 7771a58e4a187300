package links

import "math"

// A SizeEstimate tracks the typical size of a link's messages, which decides how much credit fits into the link's byte
// budget. The zero value has seen no message. It is not safe for concurrent use.
type SizeEstimate struct {
	// Eager lets a single large message raise the estimate. Otherwise that takes two large messages in a row.
	Eager bool

	last  uint32 // the size of the last message in bytes, up to the largest value
	bytes int64  // the estimate
}

// Add counts a message of n bytes. The estimate rises at once, and falls by an eighth of the difference per message.
func (e *SizeEstimate) Add(n int64) {
	sample := n
	if !e.Eager {
		sample = min(n, int64(e.last))
	}
	e.last = uint32(min(n, math.MaxUint32))
	e.bytes = max(sample, e.bytes-(e.bytes-sample+7)/8, 1)
}

// Bytes returns the estimate, or 0 before the first message.
func (e *SizeEstimate) Bytes() int64 { return e.bytes }
