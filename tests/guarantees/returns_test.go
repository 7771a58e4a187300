package guarantees

import (
	"testing"
	"time"
)

// A small message follows a stream on its link from A to B. By then that has its outcome at B, which therefore passes the
// message on over the shared link. C returns it.
func TestReturns_MessageThatLeavesItsStreamLinkComesBack(t *testing.T) {
	executeWithoutLedger(t, cell{path: path{routers: []string{"A", "B", "C"}}, rtt: 200 * time.Millisecond}, func(r *run) {
		r.near.rtt = 0
		far := r.worker(r.far, jobs, 10, 0)
		s := r.readySender(r.near, jobs)
		sendTo(s, 1, 200_000, jobs)
		r.awaitReceived(timeout, 1, far)
		r.sleep(tick)
		far.conn.close()
		sendTo(s, 1, 100_000, jobs)
		r.sleep(tick)
		r.awaitReceived(timeout, 1, r.worker(r.near, jobs, 10, 0))
	})
}
