package e2e

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// The unsettled timeout begins when a receiver has the message, at whichever router that has waited before.
func TestUnsettledTimeout_BeginsAtReceiver(t *testing.T) {
	for _, path := range []string{"AA", "AB", "EA", "AE", "EF"} {
		for _, address := range []string{"q", "all"} {
			t.Run(path+"/"+address, bubbles(func(t *testing.T) {
				o := bubble.Options{Addresses: []config.Address{
					{Prefix: "q", UnsettledTimeout: 3 * time.Second},
					{Prefix: "all", Distribution: config.Multicast, UnsettledTimeout: 3 * time.Second},
				}}
				m := bubble.NewMesh(t, o, "A", "B")
				m.Line()
				n := &filterNet{m, t, m.AddEdge(o, "E"), m.AddEdge(o, "F")}
				n.first.Join(m.Router("A"))
				n.last.Join(m.Router("B"))
				m.Settle()
				in := n.session(m.Router(path[1:])).MustReceiver(address, rawclient.ReceiverOptions{Manual: true})
				out := n.streamFrom(address, 100, m.Router(path[:1]))
				wait(10)
				in.AddCredit(1)
				wait(2)
				if got := outcomesOf(out); len(got) > 0 {
					t.Fatalf("the outcomes before the timeout are %v, want none", got)
				}
				wait(4)
				if got := outcomesOf(out); got[messaging.StateModified] != 1 {
					t.Errorf("the outcomes after the timeout are %v, want modified", got)
				}
			}))
		}
	}
}
