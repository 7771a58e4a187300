package e2e

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/tests/harness/bubble"
)

func TestFlowStatusAtBothEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rtt, size, perSecond = 100 * time.Millisecond, 10_000, 10
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
		m.SetRTT(rtt)
		m.Line()
		in := m.Router("B").Receiver("in", "q", 1000)
		m.Settle()
		out := m.Router("A").Sender("out", "q")
		for i := range uint32(6 * perSecond) {
			out.Write(amqptest.With(amqptest.Settled(0, i), amqptest.Message(make([]byte, size))))
			time.Sleep(time.Second / perSecond)
			in.WantAnything()
		}
		a, b := m.Router("A").Inside().Snapshot().Flows, m.Router("B").Inside().Snapshot().Flows
		if len(a) != 1 || len(b) != 1 {
			t.Fatalf("want one flow at each router, and none for clients: %+v, %+v", a, b)
		}
		near := func(name string, got, want float64) {
			if math.Abs(got-want) > want/10 {
				t.Errorf("%s is %g, want %g", name, got, want)
			}
		}
		near("RTT at A", a[0].RTT.Seconds(), rtt.Seconds())
		near("RTT at B", b[0].RTT.Seconds(), rtt.Seconds())
		near("throughput from A", a[0].RateOut, size*perSecond)
		near("throughput to B", b[0].RateIn, size*perSecond)
		if a[0].Peer != "B" || a[0].Bottleneck != "none" {
			t.Errorf("at A: %+v", a[0])
		}
	})
}

func TestIdleUplinkKnowsItsRTT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rtt = 100 * time.Millisecond
		m := bubble.NewMesh(t, bubble.Options{}, "A")
		m.SetRTT(rtt)
		edge := m.AddEdge(bubble.Options{}, "E")
		edge.Join(m.Router("A"))
		m.Settle()
		for _, r := range []*bubble.Router{edge, m.Router("A")} {
			if flows := r.Inside().Snapshot().Flows; len(flows) != 1 || flows[0].RTT != rtt {
				t.Errorf("at %s: %+v", r.ID, flows)
			}
		}
	})
}
