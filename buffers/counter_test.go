package buffers

import (
	"math/rand/v2"
	"sync"
	"testing"
)

// Whatever is added from wherever, the sums are exact and Free is within a thousandth of the limit.
func TestCounter_EstimateIsClose(t *testing.T) {
	for _, limit := range []int64{1 << 20, 64 << 20, 8 << 30} {
		var pool Pool
		pool.SetLimit(limit)
		holders := make([]*Holder, 2*maxStripes)
		var wg sync.WaitGroup
		for i := range holders {
			h, random := pool.NewHolder(Client, func() {}), rand.New(rand.NewPCG(1, uint64(i)))
			holders[i] = h
			wg.Go(func() {
				for range 500 {
					h.Charge(random.Int64N(4000) - min(h.Held(), 1900))
				}
			})
		}
		wg.Wait()
		var want int64
		for _, h := range holders {
			want += h.Held()
		}
		if off := limit - want - pool.Free(); pool.Charged() != want || max(off, -off) > limit/1000 {
			t.Errorf("limit %d: %d charged, want %d; Free is off by %d", limit, pool.Charged(), want, off)
		}
		for _, h := range holders {
			h.Charge(-h.Held())
			h.Close()
		}
		if pool.Charged() != 0 {
			t.Errorf("limit %d: %d are left", limit, pool.Charged())
		}
	}
}

// A message that comes and goes writes nothing that all cores read.
func TestCounter_LoneMessageLeavesTheTotalAlone(t *testing.T) {
	var pool Pool
	pool.SetLimit(8 << 30)
	h := pool.NewHolder(Client, func() {})
	defer h.Close()
	c := GetChunk(h, 8<<10)
	defer c.Release(1)
	if pool.inUse.estimate() != 0 || pool.InUse() != 8<<10 {
		t.Errorf("the total is %d of %d bytes", pool.inUse.estimate(), pool.InUse())
	}
}
