package guarantees

import (
	"testing"
	"time"

	"sluice/tests/harness/bubble"
)

// A router's own messages about credit share a link with messages of the highest priority. Together
// they keep to the session window, or the neighbour would end the session, with all that is in flight.
func TestNarrowSessionWindow(t *testing.T) {
	p := path{name: "interiors", routers: []string{"A", "B"}, configure: func(o *bubble.Options) { o.Limits.SessionBytes = 384 << 10 }}
	for _, s := range []size{{"three-frames", 40_000}, {"five-frames", 70_000}} {
		t.Run(s.name, func(t *testing.T) {
			execute(t, cell{p, s, false, 20 * time.Millisecond}, func(r *run) {
				const n = 200
				there, back := r.worker(r.far, jobs, 3, time.Millisecond), r.worker(r.near, orders, 3, time.Millisecond)
				for _, s := range []*sender{r.readySender(r.near, jobs), r.readySender(r.far, orders)} {
					s.sendWith(n, withPriority(9))
				}
				r.awaitReceived(timeout, 2*n, there, back)
			})
		})
	}
}
