package guarantees

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Workers that take one job each cost the broker no redelivery, wherever they are and however many
// auto-links serve their address.
func TestOneJobWorkers(t *testing.T) {
	for _, routers := range [][]string{{"A", "B"}, {"A", "B", "C"}, {"A", "B", "E"}, {"A", "B", "C", "E"}, {"A", "E"}} {
		for _, queues := range []int{1, 2} {
			p := path{name: fmt.Sprintf("%s/%d-queues", strings.Join(routers, ""), queues), routers: routers, broker: func(o *bubble.Options) {
				o.Addresses[0].Waypoint, o.Addresses[0].EgressPhase = true, 1
				o.AutoLinks = []config.AutoLink{{Address: jobs, ContainerID: brokerID}}
				for i := range queues {
					o.AutoLinks = append(o.AutoLinks, config.AutoLink{Name: fmt.Sprint(i), Address: jobs, ContainerID: brokerID, In: true, Phase: 1})
				}
			}}
			for _, rtt := range []time.Duration{0, 100 * time.Millisecond} {
				c := cell{path: p, size: small, rtt: rtt}
				t.Run(c.name(), func(t *testing.T) { execute(t, c, oneJobWorkers) })
			}
		}
	}
}

func oneJobWorkers(r *run) {
	r.readySender(r.near, jobs).send(30)
	r.sleep(2 * time.Second)
	for i := range 10 {
		w := r.worker([]site{r.far, r.near}[i%2], jobs, 0, r.jobTime())
		r.await(timeout, "the worker's link", w.open)
		w.grant(1, false)
		r.awaitReceived(timeout, 1, w)
		w.leave()
		r.sleep(propagation)
	}
	if r.requeued > 0 {
		r.Errorf("10 jobs cost the broker %d redeliveries", r.requeued)
	}
	r.worker(r.far, jobs, 100, 0)
}
