package e2e

import (
	"strings"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
)

// A router that connects to another one as if that were a broker is told which role its
// connector needs.
func TestConnectorOfAnotherRole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
		a, b := m.Router("A"), m.Router("B")
		c := config.Connector{Name: "c", Host: "A", Port: "inter-router", Role: config.RoleNormal, Limits: bubble.Limits()}
		if err := b.CreateConnector(c); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if why := b.Connectors()[0].Message; !strings.Contains(why, "must have role: inter-router") {
			t.Error(why)
		}
		if err := b.DeleteConnector(c); err != nil {
			t.Error(err)
		}
		if n := a.Connections(); n != 0 {
			t.Errorf("%d connections are left", n)
		}
	})
}

// Only edge routers ask which addresses are link routes, and only interior routers answer: a client
// that did could lead the clients of edge routers astray.
func TestLookupsAreForEdgeRouters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := interior(t, bubble.Options{})
		client, edge := r.Connect("client"), r.DialEdge()
		edge.Handshake(Open("E"))
		edge.BeginSession(0, Begin())
		for name, refused := range map[string]struct {
			p *Peer
			a *frames.Attach
		}{
			"a client that asks":            {client, Sending("asks", 0, qd.Lookup)},
			"a client that answers":         {client, Receiving("answers", 1, qd.Lookup)},
			"an edge router's that answers": {edge, Receiving("answers", 0, qd.Lookup)},
		} {
			refused.p.Write(refused.a)
			refused.p.Until(name, "detach ~amqp:not-allowed")
		}
	})
}
