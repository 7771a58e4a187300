package listen

import (
	"slices"
	"testing"
)

func TestReadsEndAtRecordBoundaries(t *testing.T) {
	var stream []byte
	var ends []int
	for _, size := range []int{3, 0, 300, 1} {
		stream = append(stream, 23, 3, 3, byte(size>>8), byte(size))
		ends = append(ends, len(stream), len(stream)+size)
		stream = append(stream, make([]byte, size)...)
	}
	for inHandshake := range len(stream) {
		c := &recordConn{prefixed: prefixed{first: stream}}
		at, _ := c.Read(make([]byte, inHandshake))
		if at != inHandshake {
			t.Fatalf("the handshake got %d of %d bytes", at, inHandshake)
		}
		c.established = true
		for at < len(stream) {
			next, _ := slices.BinarySearch(ends, at+1)
			n, _ := c.Read(make([]byte, len(stream)))
			if at+n != ends[next] {
				t.Fatalf("a read from %d ends at %d, want %d", at, at+n, ends[next])
			}
			at += n
		}
	}
}
