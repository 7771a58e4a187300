package buffers

import "testing"

// Those who have earned divide a part of the limit, until they stop earning or the memory is exhausted.
func TestHolder_Earn(t *testing.T) {
	var p Pool
	p.SetLimit(32 * mib)
	var all []*Holder
	for range 500 {
		all = append(all, p.NewHolder(Client, nil))
	}
	idle, first := all[0], all[1]
	want := func(when string, n int64) {
		t.Helper()
		if room, promise := first.Room()-idle.Room(), first.Promise()-idle.Promise(); room != n || promise != n {
			t.Errorf("%s: %d more bytes of room and %d of promise, want %d", when, room, promise, n)
		}
	}
	first.Earn(0)
	first.Earn(1)
	want("alone", maxEarned)
	for _, h := range all[1:17] {
		h.Earn(2)
	}
	want("as one of 16", 32*mib/earnedShare/16)
	all[2].Earn(earningPeriod)
	want("in the next period", 32*mib/earnedShare/16)
	all[2].Earn(2 * earningPeriod)
	want("in the period after that", 0)
	first.Earn(9 * earningPeriod)
	want("alone again", maxEarned)
	all[3].Charge(41 * mib)
	defer all[3].Charge(-41 * mib)
	want("without memory", 0)
}
