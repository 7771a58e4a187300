package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// An edge router detaches its link to the interior router when the last sender of an address leaves.
// Messages of a sender that arrives at that moment must still reach remote receivers.
func TestEdge_SenderReplacesTheLastOne(t *testing.T) {
	for _, distribution := range []config.Distribution{config.Multicast, config.Topic, config.Balanced} {
		for _, target := range []string{"all", ""} {
			for _, near := range []bool{false, true} {
				if near && distribution == config.Balanced {
					continue
				}
				t.Run(fmt.Sprintf("%v,target=%s,near=%v", distribution, target, near), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { replaceLastSender(t, distribution, target, near) })
				})
			}
		}
	}
}

func replaceLastSender(t *testing.T, distribution config.Distribution, target string, near bool) {
	const rtt = 20 * time.Millisecond
	rounds := uint32(400)
	if testing.Short() {
		rounds = 30
	}
	o := bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: distribution}}}
	m := bubble.NewMesh(t, o, "A")
	m.SetRTT(rtt)
	edge := m.AddEdge(o, "E")
	edge.Join(m.Router("A"))
	receivers := []*peer.Peer{m.Router("A").Receiver("far", "all", rounds)}
	if near {
		receivers = append(receivers, edge.Receiver("near", "all", rounds))
	}
	m.Settle()
	last, next := edge.Connect("last"), edge.Connect("next")
	for i := range rounds {
		last.Write(peer.Sending("last", 0, "all"))
		m.Soon()
		last.WantAnything()
		next.WantAnything()
		next.Write(peer.Sending("next", 0, target))
		time.Sleep(rtt) // the lookup of a target is answered now
		last.Write(&frames.Detach{Closed: true})
		if target != "" && len(next.All("flow handle=0")) == 0 {
			m.Soon()
		}
		next.Write(peer.With(peer.Transfer(0, i), encoded(t, addressedTo("all")[0])))
		m.Soon()
		for j, in := range receivers {
			if n := len(in.All("transfer")); n != 1 {
				t.Fatalf("receiver %d got message %d %d times", j, i, n)
			}
			in.Write(peer.Accept(i))
		}
		m.Soon()
		next.Until("", "disposition settled state=accepted")
		next.Write(&frames.Detach{Closed: true})
	}
}
