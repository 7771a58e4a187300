package trace

import (
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// A receiver at the edge router of an exchange does not keep messages from those at other routers, whatever link they
// have come on.
func TestExchangeAtEdgeReachesAllRouters(t *testing.T) {
	for _, c := range []struct {
		target, near, far string
		capabilities      []amqp.Symbol
	}{
		{"all/x", "all/x", "all/x", nil},
		{"news/x", "news/x", "news/#", nil},
		{"news/x", "news/#", "news/x", nil},
		{"jms", "jms", "jms", []amqp.Symbol{"topic"}},
	} {
		for _, from := range []string{"E", "A", "F"} {
			t.Run(fmt.Sprint(c.near, " and ", c.far, " from ", from), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m, o := bubble.NewMesh(t, rules, "A"), rules
					o.Exchanges = []config.Exchange{{Name: "x", Address: "exchange", MatchMethod: "amqp"}}
					o.Bindings = []config.Binding{{Exchange: "x", Key: "#", NextHop: c.target}}
					m.AddEdge(o, "E").Join(m.Router("A"))
					m.AddEdge(rules, "F").Join(m.Router("A"))
					m.Settle()
					receivers := map[string]*raw.Receiver{}
					for id, source := range map[string]string{"E": c.near, "A": c.far, "F": c.far} {
						receivers[id] = receive(t, m.Router(id), id, source, "", 100, c.capabilities...)
					}
					m.Soon()
					out, sent := dial(t, m.Router(from), "sender").MustSession().MustSender("exchange", raw.SenderOptions{Name: "out", Async: true}), 0
					send := func() {
						m.Soon()
						for _, size := range []int{1, 1, 600 << 10} {
							message := &messaging.Message{Properties: &messaging.Properties{Subject: "s"}, Body: make([]byte, size)}
							if out.Credit() == 0 {
								t.Fatal("the sender has no credit")
							}
							if err := out.Send(must(message.Append(nil)), false); err != nil {
								t.Fatal(err)
							}
							sent++
						}
						m.Soon()
						for id, r := range receivers {
							if r.Messages() != sent {
								t.Errorf("the receiver at %s has %d messages, want %d", id, r.Messages(), sent)
							}
						}
					}
					send()
					dial(t, m.Router("E"), "idle").MustSession().MustSender(c.target, raw.SenderOptions{Name: "idle", Async: true})
					send() // now the target has a link up
				})
			})
		}
	}
}
