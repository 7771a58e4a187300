package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// An edge router skips its stopped receiver a window at a time. The interior router's queue then grows
// older than any patience, but the edge router's other receiver needs all of it.
func TestMulticast_LongQueueForAnEdgeThatKeepsTaking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 200
		limited := func(capacity int) bubble.Options {
			return bubble.Options{Limits: config.Limits{LinkCapacity: capacity}, Addresses: []config.Address{
				{Prefix: "all", Distribution: config.Multicast, MulticastPatience: time.Second, WaitingHighCount: capacity, WaitingLowCount: capacity / 2},
			}}
		}
		m := bubble.NewMesh(t, limited(1000), "A")
		n := &filterNet{m, t, m.Router("A"), m.AddEdge(limited(10), "E")}
		n.last.Join(n.first)
		m.Settle()
		countWhole(n.session(n.last), "all", 0)
		healthy := countWhole(n.session(n.last), "all", count)
		wait(1)
		out := n.session(n.first).MustSender("all", rawclient.SenderOptions{})
		for range count {
			if err := out.Send(rawclient.Numbered(nil, 100, 0), false); err != nil {
				t.Fatal(err)
			}
		}
		wait(50)
		wantWhole(t, count, healthy)
	})
}
