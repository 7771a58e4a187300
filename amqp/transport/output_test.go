package transport

import (
	"testing"

	"sluice/buffers"
)

// A peer that stops reading keeps the chunks of one write, so a write shrinks when many connections share the memory.
func TestOutput_ShrinksWithTheNumberOfConnections(t *testing.T) {
	written := func(connections int) int {
		pool := new(buffers.Pool)
		pool.SetLimit(64 << 20)
		var o Output
		for range connections {
			o.Holder = pool.NewHolder(buffers.Client, nil)
		}
		defer o.Reset()
		for !o.Full() {
			o.Bytes(make([]byte, 100))
		}
		return o.Len()
	}
	if n := written(10); n < outputTarget {
		t.Errorf("among 10 connections, a write has %d bytes, want %d", n, outputTarget)
	}
	if n := written(1000); n > 20<<10 {
		t.Errorf("among 1,000 connections, a write has %d bytes, want at most 20 KiB", n)
	}
}
