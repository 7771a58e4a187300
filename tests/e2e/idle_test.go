package e2e

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
)

func isSwept(r *bubble.Router, key string) (swept bool) {
	r.Inside().Shared.Table.Active(func(a *forward.Address) { swept = swept || a.Key == key })
	return swept
}

// Idle addresses and links are not visited. What happens to them later is noticed all the same.
func TestIdleAddressIsSkippedUntilItIsUsed(t *testing.T) {
	layouts := map[string]func(*testing.T) (m *bubble.Mesh, from, to *bubble.Router){
		"one router": func(t *testing.T) (*bubble.Mesh, *bubble.Router, *bubble.Router) {
			m := bubble.NewMesh(t, bubble.Options{}, "A")
			return m, m.Router("A"), m.Router("A")
		},
		"interiors": func(t *testing.T) (*bubble.Mesh, *bubble.Router, *bubble.Router) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
			return m, m.Router("A"), m.Router("B")
		},
		"edges": func(t *testing.T) (*bubble.Mesh, *bubble.Router, *bubble.Router) {
			m := bubble.NewMesh(t, bubble.Options{}, "A")
			from, to := m.AddEdge(bubble.Options{}, "E"), m.AddEdge(bubble.Options{}, "F")
			from.Join(m.Router("A"))
			to.Join(m.Router("A"))
			return m, from, to
		},
	}
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, from, to := layout(t)
				to.Inside().StuckAfter(10 * time.Second)
				in := to.Receiver("in", "q", 1)
				m.Settle()
				out := from.Sender("out", "q")
				out.Write(amqptest.With(amqptest.Settled(0, 0), amqptest.Text("first")))
				m.Settle()
				in.Until("the first message", "transfer")
				time.Sleep(2 * time.Minute)
				for _, r := range []*bubble.Router{from, m.Router("A"), to} {
					if isSwept(r, "M0q") {
						t.Errorf("%s still sweeps the idle address", r.ID)
					}
				}
				wantProblem := func(r *bubble.Router, kind measure.ProblemKind) {
					t.Helper()
					time.Sleep(30 * time.Second)
					if found := r.Inside().Problems(); !slices.ContainsFunc(found, func(p measure.Problem) bool { return p.Kind == kind }) {
						t.Errorf("%s reports %+v, want %v", r.ID, found, kind)
					}
				}
				out.Write(amqptest.With(amqptest.Transfer(0, 1), amqptest.Text("beyond the credit")))
				wantProblem(to, measure.StuckReceiver)
				in.Write(amqptest.Flow(0, 1, 1))
				m.Settle()
				in.Until("the second message", "transfer")
				in.Write(amqptest.Accept(1))
				time.Sleep(2 * time.Minute)
				in.Write(amqptest.Detach(0, true))
				wantProblem(from, measure.NoReceivers)
			})
		})
	}
}
