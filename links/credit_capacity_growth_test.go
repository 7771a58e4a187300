package links

import (
	"testing"
	"time"

	"sluice/amqp/transport"
	"sluice/buffers"
)

// tunedReceiver returns a link that has passed on its capacity in each of ten round trips, while so
// many percent of that capacity waited for receivers.
func tunedReceiver(t *testing.T, waitingPercent int64) (r *Receiver, now int64) {
	const rtt = int64(100 * time.Millisecond)
	r, c := new(Receiver), new(transport.Conn)
	r.budgets = Budgets{Capacity: 250, MostCapacity: 1000}
	r.most, r.size.bytes = 250, 100
	state := r.tuningState()
	state.minDelay = rtt
	t.Cleanup(state.deliveries.Close)
	t.Cleanup(state.bytes.Close)
	for range 10 {
		c.Now += rtt
		r.Counters.Deliveries += uint64(r.most)
		r.bytes.Store(r.most * r.size.bytes * waitingPercent / 100)
		r.tuneCapacity(state, c)
	}
	return r, c.Now
}

func TestCapacityGrowsOnlyWhileReceiversKeepUp(t *testing.T) {
	for waiting, grows := range map[int64]bool{0: true, 50: true, 80: false, 100: false} {
		if r, _ := tunedReceiver(t, waiting); (r.Capacity() > 250) != grows {
			t.Errorf("with %d%% waiting the capacity is %d; want growth: %t", waiting, r.Capacity(), grows)
		}
	}
}

func TestLocalCapacityCountsCopies(t *testing.T) {
	const ms = int64(time.Millisecond)
	for _, c := range []struct{ copies, delay, want int64 }{{1, ms, 2000}, {8, ms, 682}, {1000, ms, 250}, {8, 8 * ms, 2000}} {
		state := tuning{fanOut: c.copies > 1, copyBytes: c.copies * copyBytes, minDelay: c.delay, streak: 250}
		if _, got := state.creditCycle(new(transport.Conn), 250, 2000, 1<<20); got != c.want {
			t.Errorf("%d copies at %v: the capacity grows to %d, want %d", c.copies, time.Duration(c.delay), got, c.want)
		}
	}
}

// The pool gets both windows back when the link ends, not only when they have been idle.
func TestEndTuningRepaysThePool(t *testing.T) {
	r, now := tunedReceiver(t, 0)
	forDeliveries, _ := buffers.WindowPool(now)
	r.tuning.bytes.Pass(now, int64(100*time.Millisecond), 1<<20, buffers.WindowBounds{Min: 1 << 20})
	forBoth, _ := buffers.WindowPool(now)
	r.endTuning()
	if left, _ := buffers.WindowPool(now); forDeliveries == 0 || forBoth <= forDeliveries || left != 0 {
		t.Errorf("the pool lent %d bytes for deliveries and %d in all, and %d were not returned", forDeliveries, forBoth, left)
	}
}
