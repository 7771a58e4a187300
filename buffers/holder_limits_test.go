package buffers

import (
	"math"
	"testing"
)

// charged returns a holder that holds n bytes until the test ends.
func charged(t *testing.T, p *Pool, kind Kind, n int64) *Holder {
	t.Helper()
	h := p.NewHolder(kind, func() {})
	h.Charge(n)
	t.Cleanup(func() { h.Charge(-n); h.Close() })
	return h
}

func TestNilHolderMayHaveEverything(t *testing.T) {
	var h *Holder
	h.AddFootprint(1)
	h.Exempt(1)
	h.Commit(1)
	h.ChargeSteps(1)
	if h.Exceeded() || h.Waits() || h.Suspend() || h.Suspended() || h.Steps() != 0 || h.GatherRoom() != gatherWithoutLimit {
		t.Error("a nil holder is limited")
	}
	if new(Holder).Suspend() {
		t.Error("a holder that cannot be woken was suspended")
	}
}

func TestOnlyHeavyHoldersAreOvercommitted(t *testing.T) {
	var p Pool
	p.SetLimit(40 * mib)
	heavy, light := charged(t, &p, Client, 0), charged(t, &p, Client, mib)
	heavy.Commit(49 * mib)
	if heavy.Overcommitted(0) || !heavy.Overcommitted(1) || light.Overcommitted(1) {
		t.Errorf("at the limit %t, above it %t, the light holder %t", heavy.Overcommitted(0), heavy.Overcommitted(1), light.Overcommitted(1))
	}
}

func TestOverflowRoomAsMemoryRunsOut(t *testing.T) {
	for _, c := range []struct{ used, client, router int64 }{
		{0, 5 * mib, math.MaxInt64},
		{31 * mib, 0, math.MaxInt64},
		{50 * mib, 0, math.MaxInt64},
		{51 * mib, 0, 0},
	} {
		var p Pool
		p.SetLimit(40 * mib)
		charged(t, &p, Unlimited, c.used)
		client, router := charged(t, &p, Client, 0).OverflowRoom(), charged(t, &p, Interior, 0).OverflowRoom()
		if client != c.client || router != c.router {
			t.Errorf("%+v: a client has %d bytes, and a router %d", c, client, router)
		}
	}
}
