package trace

import (
	"encoding/json"
	"testing"
	"testing/synctest"

	"sluice/amqp/encoding"
	"sluice/tests/harness/bubble"
)

// Whatever a client asks of an interior or edge router in the name of another one, it gets an answer or status 400.
func FuzzQuestion(f *testing.F) {
	f.Add("all/x", "E", byte('0'))
	f.Add("_topo/0/B/x", "B", byte(0))
	f.Add("", "all", byte(255))
	f.Add("$share/g/news/#", "A", byte('F'))
	f.Fuzz(func(t *testing.T, to, router string, phase byte) {
		if len(to)+len(router) > 1000 {
			t.Skip()
		}
		synctest.Test(t, func(t *testing.T) {
			m := bubble.NewMesh(t, rules, "A", "B").Line()
			m.AddEdge(rules, "E").Join(m.Router("A"))
			receive(t, m.Router("B"), "far", "all/x", "", 1)
			m.Settle()
			for _, id := range []string{"A", "E"} {
				c := newCourier(t, m.Router(id))
				for _, via := range []string{"sender", "anonymous", "broker", "edge", "edgeRelay", "interior", "linkRoute", "lookup"} {
					at := map[string]any{"via": via, "to": to, "phase": phase, "from": router, "ingress": router, "for": router, "uplink": map[string]bool{"routed": true}}
					if via == "lookup" {
						at["then"] = map[string]any{"via": "sender"}
					}
					reply := c.request("$management", map[string]any{"question": string(must(json.Marshal(map[string]any{"at": at})))})
					if status, _ := encoding.Integer(member(reply.ApplicationProperties, "statusCode")); status != 200 && status != 400 {
						t.Errorf("%v at %s: %v", at, id, reply.ApplicationProperties)
					}
				}
			}
		})
	})
}
