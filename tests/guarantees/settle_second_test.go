package guarantees

import (
	"strings"
	"testing"
	"time"
)

// Two subscribers that settle second take the same messages in different orders. If each copy kept its place in a
// window until the sender settled, both would wait for messages that the other cannot take.
func TestSubscribersThatSettleSecondDoNotBlockEachOther(t *testing.T) {
	const senders, each = 4, 200
	for name, k := range map[string]struct{ target, early, late string }{
		"shared":    {event, "$share/a/" + event, "$share/b/" + event},
		"topic":     {event, event, events + "/#"},
		"multicast": {topic, topic, topic},
	} {
		for _, line := range []string{"B-A-C", "E1-A-C-E2"} {
			p := path{name: line, routers: strings.Split(line, "-")}
			t.Run(name+"/"+line, func(t *testing.T) {
				executeWithoutLedger(t, cell{p, small, false, time.Millisecond}, func(r *run) {
					early := r.worker(site{router: r.near.router, settlesSecond: true}, k.early, 100, 0)
					late := r.worker(site{router: r.far.router, settlesSecond: true}, k.late, 0, 0)
					r.sleep(propagation)
					var all []*sender
					for range senders {
						all = append(all, r.readySender(site{router: r.routers[1]}, k.target))
					}
					// A router that is short of memory has a small window.
					for i, priority := range []uint8{4, 9} {
						[]site{r.far, r.near}[i].router.LeaveFree(1 << 20)
						r.sleep(time.Second)
						for _, s := range all[i*senders/2:][:senders/2] {
							s.sendWith(each, withPriority(priority))
						}
						r.sleep(time.Second)
					}
					late.prefetch = 100
					late.step()
					r.awaitReceived(timeout, 2*senders*each, early, late)
				})
			})
		}
	}
}

// Senders at two routers give the subscribers different orders without any priority.
func TestEdgeSubscribersThatSettleSecondDoNotBlockEachOther(t *testing.T) {
	const each = 1000
	for _, address := range []string{event, topic} {
		t.Run(address, func(t *testing.T) {
			p := path{routers: []string{"E1", "A", "B", "E2"}}
			executeWithoutLedger(t, cell{p, small, false, 20 * time.Millisecond}, func(r *run) {
				var workers []*worker
				var senders []*sender
				for i, edge := range []site{r.near, r.far} {
					workers = append(workers, r.worker(site{router: edge.router, settlesSecond: true}, address, 100, 0))
					r.sleep(propagation)
					senders = append(senders, r.readySender(site{router: r.routers[1+i]}, address))
					edge.router.LeaveFree(1 << 20)
				}
				r.sleep(time.Second)
				for _, s := range senders {
					s.send(each)
				}
				r.awaitReceived(timeout, 4*each, workers...)
			})
		})
	}
}
