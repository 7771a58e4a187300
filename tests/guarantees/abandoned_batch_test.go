package guarantees

import (
	"testing"
	"time"
)

// What a worker holds for longer than the patience is given up once, also if it arrived in a batch. It is neither counted
// nor offered again when the worker releases it.
func TestAbandonedBatchIsLostOnce(t *testing.T) {
	const n = 100
	p := path{name: "A", routers: []string{"A"}, configure: withAddressKinds(time.Second)}
	executeWithoutLedger(t, cell{path: p, size: small}, func(base *run) {
		r := &shareRun{run: base}
		slow := r.holder(r.far, n)
		s := r.publish(n)
		r.await(timeout, "all outcomes", func() bool { return len(s.backlog) == 0 && !s.waiting() })
		next := r.worker(r.far, billing, n, 0)
		r.sleep(5 * time.Second)
		slow.quit()
		r.sleep(5 * time.Second)
		r.wantLost(n, "")
		if len(next.received) != 0 {
			r.Errorf("the next worker got %d messages that were reported as lost", len(next.received))
		}
	})
}
