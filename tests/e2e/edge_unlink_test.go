package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// An edge router detaches its link to the interior router when the last sender of an address leaves.
// Messages of a sender that arrives at that moment must still reach remote receivers, and so must the copies of an exchange.
func TestEdge_SenderReplacesTheLastOne(t *testing.T) {
	slow.Test(t)
	for name, c := range map[string]unlinkCase{
		"balanced":           {},
		"balanced,fallback":  {rule: config.Address{Distribution: config.Balanced, Fallback: true}},
		"multicast":          {rule: config.Address{Distribution: config.Multicast}},
		"multicast,near":     {rule: config.Address{Distribution: config.Multicast}, near: true},
		"multicast,fallback": {rule: config.Address{Distribution: config.Multicast, Fallback: true}},
		"topic":              {rule: config.Address{Distribution: config.Topic}},
		"topic,near":         {rule: config.Address{Distribution: config.Topic}, near: true},
		"JMS":                {capabilities: []amqp.Symbol{"topic"}},
		"JMS,near":           {capabilities: []amqp.Symbol{"topic"}, near: true},
	} {
		for _, to := range []string{"all", "exchange"} {
			for _, target := range []string{to, ""} {
				t.Run(name+",to="+to+",target="+target, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { c.replaceLastSender(t, target, to) })
				})
			}
		}
	}
}

type unlinkCase struct {
	rule         config.Address
	capabilities []amqp.Symbol // of the receivers' source
	near         bool          // the edge router has a receiver too
}

func (c unlinkCase) replaceLastSender(t *testing.T, target, to string) {
	const rtt = 20 * time.Millisecond
	rounds := uint32(400)
	if testing.Short() {
		rounds = 30
	}
	var o bubble.Options
	if c.rule.Prefix = "all"; c.rule.Distribution != "" {
		o.Addresses = []config.Address{c.rule}
	}
	m := bubble.NewMesh(t, o, "A")
	m.SetRTT(rtt)
	o.Exchanges = []config.Exchange{{Name: "x", Address: "exchange"}}
	o.Bindings = []config.Binding{{Exchange: "x", Key: "#", NextHop: "all"}}
	edge := m.AddEdge(o, "E")
	edge.Join(m.Router("A"))
	subscribe := func(r *bubble.Router) *peer.Peer {
		in, attach := r.Connect("in"), peer.Receiving("in", 0, "all")
		attach.Source.Capabilities = c.capabilities
		in.Write(attach, peer.Flow(0, 0, rounds))
		return in
	}
	receivers := []*peer.Peer{subscribe(m.Router("A"))}
	if c.near {
		receivers = append(receivers, subscribe(edge))
	}
	m.Settle()
	last, next := edge.Connect("last"), edge.Connect("next")
	for i := range rounds {
		last.Write(peer.Sending("last", 0, "all"))
		m.Soon()
		last.WantAnything()
		next.WantAnything()
		next.Write(peer.Sending("next", 0, target))
		if to == "all" {
			time.Sleep(rtt) // the lookup of a target is answered now
		} else {
			m.Soon()
		}
		last.Write(&frames.Detach{Closed: true})
		if target == "all" && len(next.All("flow handle=0")) == 0 {
			m.Soon()
		}
		next.Write(peer.With(peer.Transfer(0, i), encoded(t, addressedTo(to)[0])))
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
