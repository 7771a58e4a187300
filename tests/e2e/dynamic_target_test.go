package e2e

import (
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

func TestDynamicTarget_WhereTheDefaultIsUnavailable(t *testing.T) {
	for _, edge := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			o := bubble.Options{Configure: func(c *config.Config) { c.Router.DefaultDistribution = config.Unavailable }}
			m := bubble.NewMesh(t, o, "A", "B").Line()
			n := &filterNet{Mesh: m, t: t, first: m.Router("A")}
			if edge {
				n.first = m.AddEdge(o, "E")
				n.first.Join(m.Router("A"))
				m.Settle()
			}
			out := n.session(n.first).MustSender("", rawclient.SenderOptions{Name: "out", Attach: func(a *frames.Attach) {
				a.Target.Target.Dynamic, a.Target.Target.HasAddress = true, false
			}})
			made, s := out.Attached().Target.Target.Address, n.session(n.first)
			in := logNumbers(s, made, rawclient.ReceiverOptions{Credit: 10})
			n.Soon()
			n.publish(out, 2, 10, false)
			n.wantOutcomes(out, 2, 0)
			in.want(t, "the receiver", 0, 1)

			wantRefusal := func(address string) {
				t.Helper()
				if _, err := s.Receiver(address, rawclient.ReceiverOptions{}); err == nil || !strings.Contains(err.Error(), "not-found") {
					t.Errorf("a receiver of %s: %v", address, err)
				}
			}
			wantRefusal(made + "x")
			n.check(out.Detach())
			n.check(in.Detach())
			m.Settle()
			wantRefusal(made)
		})
	}
}
