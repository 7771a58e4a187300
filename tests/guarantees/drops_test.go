package guarantees

import (
	"testing"
	"time"

	"sluice/tests/raw"
)

// An anonymous requester does not keep its address alive. What comes back after the address has
// gone must be counted all the same.
func TestDropsOutliveTheirAddress(t *testing.T) {
	execute(t, cell{path: paths[1], size: small, presettled: true, rtt: 100 * time.Millisecond}, func(r *run) {
		r.lossy = true
		w, s := r.worker(r.far, jobs, 0, 0), r.readySender(r.near, "")
		r.sleep(propagation)
		w.leave()
		s.sendWith(20, raw.Request(jobs))
		r.sleep(propagation)
		if got := r.tally(); got.lost != 20 || got.dropped != 20 {
			r.Errorf("got %+v, want 20 messages lost and counted", got)
		}
	})
}
