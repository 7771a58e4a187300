package guarantees

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/slow"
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

// A receiver that settles second keeps a delivery until it is settled. Once the sender has left, that is up to the routers.
func TestEveryOutcomeIsSettledAfterTheSenderLeaves(t *testing.T) {
	slow.Matrix(t, 3)
	const senders, each = 20, 200
	outcomes := []messaging.DeliveryState{
		messaging.Released, messaging.Modified(true, false, nil), messaging.Modified(true, true, nil),
		messaging.Rejected(nil), messaging.Accepted,
	}
	for _, line := range []string{"A", "A-B", "A-E", "E-A", "E1-A-B-E2"} {
		for name, address := range map[string]string{"balanced": jobs, "multicast": topic, "reply": ""} {
			t.Run(name+"/"+line, func(t *testing.T) {
				p := path{name: line, routers: strings.Split(line, "-")}
				executeWithoutLedger(t, cell{p, small, false, 20 * time.Millisecond}, func(r *run) {
					at := site{router: r.far.router, settlesSecond: true}
					w := r.worker(at, address, 0, 0, func(s *messaging.Source) { s.Dynamic = address == "" })
					w.decide = func() messaging.DeliveryState { return outcomes[len(w.received)%len(outcomes)] }
					r.sleep(propagation)
					// More than the window between routers, so that some messages cross after their sender has left.
					var all []*sender
					for range senders {
						all = append(all, r.readySender(r.near, cmp.Or(address, w.source.Address)))
					}
					for _, s := range all {
						s.autoClose = true
						s.send(each)
					}
					r.sleep(time.Second)

					w.prefetch = 100
					w.step()
					r.awaitReceived(timeout, senders*each, w)
					r.sleep(5 * time.Second)
					if len(w.awaitsRouter) > 0 {
						r.Errorf("%d of %d deliveries are not settled", len(w.awaitsRouter), len(w.received))
					}
				})
			})
		}
	}
}
