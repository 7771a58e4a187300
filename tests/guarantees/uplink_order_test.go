package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/links"
)

// An anonymous sender at an edge router keeps its order while other clients there change the way up: a sender
// gives the address a link of its own, and a receiver gives it a second destination.
func TestOrderWhenTheWayUpChanges(t *testing.T) {
	p := path{name: "edge-up", routers: []string{"E", "A"}, configure: withAddressKinds(0), exchangeAt: "E"}
	for _, k := range addressKinds {
		for _, presettled := range []bool{false, true} {
			if k.fallback {
				continue
			}
			f, c := fixture{addressKind: k, anonymous: true, bottleneck: slowCredit}, cell{path: p, size: small, presettled: presettled}
			t.Run(fmt.Sprint(k.name, "/presettled=", presettled), func(t *testing.T) { f.execute(t, c, changeWayUp) })
		}
	}
}

func changeWayUp(f *fixture) {
	f.attachReceivers()
	other := f.worker(f.far, jobs+"/other", 100, 0)
	f.sleep(propagation)
	s, n := f.newSender(), 0
	send := func(count, bodyBytes int) {
		n += f.offer(s, count, bodyBytes, traits{}).count
		f.offer(s, 1, 100, traits{target: jobs + "/other"})
		f.sleep(time.Second)
	}
	send(1, 160<<10) // small messages follow it on its stream link
	send(25, 100_000)
	if f.fansOut && !f.exchange && f.source == f.addressKind.target {
		f.worker(f.near, f.source, 1000, 0)
		f.sleep(propagation)
		send(3, 100)
	}
	switch {
	case f.exchange:
		f.readySender(f.near, f.source)
	case f.workQueue && f.near.router.Address(f.source).Gate() == links.GateFull, f.name == "shared": // the jobs wait there, close to its high mark
		f.sender(f.near, f.addressKind.target)
		f.sleep(propagation)
	default:
		f.readySender(f.near, f.addressKind.target)
	}
	send(3, 100)
	f.resume()
	f.wantInOrder(n, f.slow.worker)
	f.checkOrder(other)
}

// A multicast that several routers have got does not go to the fallback when their receivers leave, as at one
// router. One that has a single receiver does.
func TestFallbackOfMulticastInMesh(t *testing.T) {
	for _, routers := range [][]string{{"A", "B", "C"}, {"E1", "A", "E2"}} {
		for _, receivers := range []int{1, 2} {
			p := path{name: fmt.Sprint(routers, receivers), routers: routers, configure: withAddressKinds(0)}
			t.Run(p.name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small, presettled: true}, func(r *run) {
					fallback, leaving := r.worker(r.far, "alarms", 100, 0, asFallback), r.worker(r.far, "alarms", 0, 0)
					want := 5
					if receivers > 1 {
						r.worker(r.near, "alarms", 100, 0)
						want = 0
					}
					r.sleep(propagation)
					r.readySender(r.near, "alarms").send(5)
					r.sleep(time.Second)
					leaving.close()
					r.sleep(time.Second)
					if got := len(fallback.received); got != want {
						r.Errorf("the fallback has got %d messages, want %d", got, want)
					}
				})
			})
		}
	}
}
