//go:build poison

package buffers

// Poisoned tells whether returned Chunks are overwritten.
const Poisoned = true

func poison(b []byte) {
	for n := copy(b, "\xdb"); n < len(b); n *= 2 { // the race detector checks a copy as one range
		copy(b[n:], b[:n])
	}
}
