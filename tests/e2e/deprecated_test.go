//nolint:staticcheck // These tests call deprecated names on purpose.
package e2e

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/mesh"
	"sluice/router/control/web"
	"sluice/router/forward"
	"sluice/router/trunk"
	"sluice/router/uplink"
	"sluice/tests/harness/bubble"
)

func wantAll(t *testing.T, checks map[string]bool) {
	t.Helper()
	for name, ok := range checks {
		if !ok {
			t.Errorf("%s gives a wrong result", name)
		}
	}
}

func TestDeprecatedFunctions(t *testing.T) {
	section, offset, err := messaging.ParseReceived(messaging.Received(2, 70))
	_, _, notReceived := messaging.ParseReceived(messaging.Accepted)
	key, has, trackErr := uplink.DecodeTracked(uplink.AppendTracked(nil, "M0q", true))
	wild, _ := address.ParsePattern("a.*")
	plain, _ := address.ParsePattern("a.b")
	routes := mesh.Routes{Routers: []mesh.Route{{Number: 3}}}
	wantAll(t, map[string]bool{
		"ParseReceived":                        section == 2 && offset == 70 && err == nil && notReceived != nil,
		"DecodeTracked":                        key == "M0q" && has && trackErr == nil,
		"AppendHeartbeat":                      bytes.Equal(uplink.AppendHeartbeat(nil, 7), []byte{0, 0x53, 0x77, 0x54, 7}),
		"Capability":                           trunk.Capability(uplink.AttachOf(amqp.RoleSender, "", "", trunk.CapData)) == "qd.router-data",
		"SettlesLate":                          !trunk.SettlesLate(amqptest.Open("client")),
		"HasWildcard":                          wild.HasWildcard() && !plain.HasWildcard(),
		"WithSpace":                            address.Address{Class: address.Mobile, Text: "q"}.WithSpace("shop").Text == "shop/q",
		"IncomingWindow":                       (&config.Limits{SessionBytes: 1 << 20}).IncomingWindow(1<<14) == 64,
		"IncomingWindow with maxSessionFrames": (&config.Limits{MaxSessionFrames: 3}).IncomingWindow(1<<14) == 3,
		"ByNumber":                             routes.ByNumber(3) == &routes.Routers[0] && routes.ByNumber(4) == nil,
		"IsLow":                                new(buffers.Budget).IsLow(),
		"AMQPValue":                            management.AMQPValue("text") == "text",
		"UnnamedAs":                            strings.Contains(management.UnnamedAs("listener", "host", "5672"), "host:5672"),
		"ContainerLabel":                       web.ContainerLabel("billing") == "billing",
		"Objects":                              web.Objects(0, 0, 0) < web.Objects(1, 1, 1),
		"Gate":                                 new(forward.Anonymous).Gate() == links.GateOpen,
	})
}

func TestDeprecatedViews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A")
		a, e := m.Router("A"), m.AddEdge(bubble.Options{}, "E")
		a.Receiver("in", "q", 1)
		a.Sender("out", "q").Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("unsettled")))
		wantAll(t, map[string]bool{
			"Edge":    a.Edge() == nil && e.Edge() != nil,
			"Edges":   a.Edges() != nil && e.Edges() == nil,
			"Network": a.Network() != nil && e.Network() == nil,
			"Fed":     a.Address("q").Fed() == 1,
			"Near":    a.Address("q").Near() == 1,
			"Tight":   !buffers.Tight(),
		})
		s := a.Outgoing(0)
		s.Conn().Owner().(transport.Locker).Do(func(*transport.Conn) {
			wantAll(t, map[string]bool{
				"Tallies":  links.Tallies(s.Session(), 0, 0)[s].Deliveries == 1,
				"Oldest":   s.Oldest() != 0,
				"Answered": s.Endpoint().Answered(),
			})
		})
	})
}
