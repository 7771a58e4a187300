package guarantees

import (
	"testing"
	"time"
)

// The serials of a credit ledger begin at the clock's microseconds, which wrap every 72 minutes. After 40, the worker
// reattaches within a round trip.
func TestWorkerReattachesToAnOldLedger(t *testing.T) {
	large := size{"", 17 << 10} // so that every message needs credit
	executeWithoutLedger(t, cell{path: path{routers: []string{"A", "B"}}, size: large, rtt: 200 * time.Millisecond}, func(r *run) {
		w, s := r.worker(r.far, tasks, 10, 0), r.readySender(r.near, tasks)
		for range 120 {
			s.send(1)
			r.sleep(20 * time.Second)
		}
		w.close()
		r.sleep(80 * time.Millisecond)
		w = r.worker(r.far, tasks, 10, 0)
		r.sleep(time.Second)
		s.send(500) // more than the old ledger was ever granted
		r.awaitReceived(timeout, 500, w)
	})
}
