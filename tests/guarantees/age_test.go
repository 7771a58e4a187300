package guarantees

import (
	"fmt"
	"testing"
	"time"
)

// The serials of a credit ledger begin at the clock's microseconds, which wrap every 72 minutes. After 40, each worker
// reattaches within a round trip.
func TestWorkerReattachesToAnOldLedger(t *testing.T) {
	large := size{"", 17 << 10} // so that every message needs credit
	executeWithoutLedger(t, cell{path: path{routers: []string{"A", "B"}}, size: large, rtt: 200 * time.Millisecond}, func(r *run) {
		gaps := []time.Duration{30, 80, 150}
		for i := range gaps {
			r.worker(r.far, fmt.Sprint(tasks, "/", i), 10, 0)
			r.readySender(r.near, fmt.Sprint(tasks, "/", i))
		}
		for range 120 {
			for _, s := range r.senders {
				s.send(1)
			}
			r.sleep(20 * time.Second)
		}
		for i, gap := range gaps {
			r.workers[i].close()
			r.sleep(gap * time.Millisecond)
			w := r.worker(r.far, fmt.Sprint(tasks, "/", i), 10, 0)
			r.sleep(time.Second)
			for batch := 1; batch <= 4; batch++ {
				r.senders[i].send(50)
				r.awaitReceived(timeout, 50*batch, w)
			}
		}
	})
}
