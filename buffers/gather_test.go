package buffers

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// However the reads of a gathered message are cut, it pins little more than its size, and keeps its bytes and its pieces.
func TestGather_PacksPartlyFilledChunks(t *testing.T) {
	const size = 4 * mib
	for _, c := range []struct {
		name                     string
		chunk, frame, framesRead int
		maxPinned                int64
	}{
		{"full chunks", 256 << 10, 16<<10 - 40, 16, 17 * 256 << 10},
		{"half-filled small chunks", 32 << 10, 16<<10 - 40, 1, 5 * mib},
		{"a quarter of each large chunk", 256 << 10, 16<<10 - 40, 5, 5*mib + 256<<10},
		{"large frames", 128 << 10, 48<<10 - 40, 1, 5*mib + 512<<10},
		{"frames that are collected", 8 << 10, 1700, 1, 5*mib + 256<<10},
	} {
		t.Run(c.name, func(t *testing.T) {
			var pool Pool
			holder := pool.NewHolder(Unlimited, nil)
			defer holder.Close()
			sent := make([]byte, size)
			_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
			var content Content
			var progress GatherProgress
			for rest := sent; len(rest) > 0; {
				chunk := GetChunk(holder, c.chunk)
				for i := 0; i < c.framesRead && len(rest) > 0; i++ {
					start := i * c.frame
					n := copy(chunk.Bytes()[start:start+c.frame], rest)
					rest = rest[n:]
					chunk.Retain(1)
					content.Append(chunk.Slice(start, start+n))
					content.Gather(&progress)
				}
				chunk.Release(1)
			}
			if pinned := pool.InUse(); pinned > c.maxPinned || pinned != pool.gathered.total.Load() {
				t.Errorf("%d bytes are pinned and %d count as gathered, want the same and at most %d", pinned, pool.gathered.total.Load(), c.maxPinned)
			}
			var got []byte
			pieces := 0
			content.Each(func(b []byte) {
				got = append(got, b...)
				pieces++
			})
			if !bytes.Equal(got, sent) {
				t.Error("the bytes have changed")
			}
			if frames := (size + c.frame - 1) / c.frame; c.frame >= smallAppend && pieces != frames {
				t.Errorf("%d pieces from %d frames", pieces, frames)
			}
			content.Discard()
			if pool.InUse() != 0 || pool.gathered.total.Load() != 0 {
				t.Errorf("%d bytes are left, %d of them gathered", pool.InUse(), pool.gathered.total.Load())
			}
		})
	}
}
