package e2e

import (
	"fmt"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// An anonymous sender has credit, so its first message for a broker may be on its way when the router gets the signal. A link
// route has no link to the broker until that message arrives.
func TestShutdown_BrokerStaysForAnAnonymousSender(t *testing.T) {
	ways := map[string]bubble.Options{
		"link route": {LinkRoutes: orders},
		"auto-link":  {AutoLinks: []config.AutoLink{{Address: "orders.a", ContainerID: "broker"}}},
	}
	for way, o := range ways {
		for _, at := range []string{"A to A", "A to B", "A to E", "E to A", "E to E"} {
			for _, settled := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/settled=%v", way, at, settled), bubbles(func(t *testing.T) {
					m := bubble.NewMesh(t, o, "A", "B").Line()
					m.AddEdge(o, "E").Join(m.Router("A"))
					m.Settle()
					first := m.Router(at[:1])
					b := newStoringBroker(m.Router(at[len(at)-1:]), false)
					p := newRelayClient(first)
					first.Stop()
					time.Sleep(150 * time.Millisecond)
					p.Write(p.frame(settled, "orders.a", "first"))
					b.wantStored(t, "orders.a", "first")
					first.Ended()
				}))
			}
		}
	}
}
