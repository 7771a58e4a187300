package buffers

import "testing"

func TestParkedMemoryHasItsOwnBudget(t *testing.T) {
	var p Pool
	p.SetLimit(64 * mib)
	first, second := charged(t, &p, Client, 0), charged(t, &p, Client, 0)
	free := p.Free()
	const step = 64 << 10
	parkAll := func(h *Holder) (parked int64) {
		for ; h.MayPark(step); parked += step {
			h.Charge(step)
			h.CountParked(step)
		}
		t.Cleanup(func() { h.CountParked(-parked); h.Charge(-parked) })
		return parked
	}
	if a, b := parkAll(first), parkAll(second); a != 4*mib || b != 2*mib {
		t.Errorf("the holders have parked %d and %d bytes, want half of what remains of an eighth", a, b)
	}
	if got := p.Free(); got < free-mib || first.Wait() {
		t.Errorf("parked messages have reduced the free memory from %d to %d, or stop their holder", free, got)
	}
}

func TestEveryLinkMayFanOutOneMessage(t *testing.T) {
	var p Pool
	p.SetLimit(64 * mib)
	busy, other := charged(t, &p, Client, 0), charged(t, &p, Client, 0)
	const message = 100 << 10
	var divided int64
	for ; busy.MayFanOut(0, message, false) && divided < p.Limit(); divided += message {
		busy.Charge(message)
		busy.CountFanOut(message)
	}
	defer busy.Charge(-divided)
	if divided < mib || divided > p.Limit()/4 || busy.Wait() {
		t.Errorf("one holder has divided %d bytes, and waits: %t", divided, busy.Wait())
	}
	if !busy.MayFanOut(0, message, true) || other.MayFanOut(p.Limit()/4, message, true) {
		t.Error("another link cannot divide its first message, or pending ones do not count")
	}
}
