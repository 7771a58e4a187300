package links

// A SizeEstimate follows the typical size of a link's messages, which decides how much credit a
// top-up brings. The zero value has seen no message.
type SizeEstimate struct {
	// Eager makes a single large message count. Otherwise it takes two in a row.
	Eager bool

	bytes, last int64
}

// Add counts a message of n bytes. The estimate grows at once and shrinks by eighths.
func (e *SizeEstimate) Add(n int64) {
	sample := n
	if !e.Eager {
		sample = min(n, e.last)
	}
	e.last = n
	e.bytes = max(sample, e.bytes-(e.bytes-sample+7)/8, 1)
}

// Bytes is the estimate; 0 before the first message.
func (e *SizeEstimate) Bytes() int64 { return e.bytes }
