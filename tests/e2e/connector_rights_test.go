package e2e

import (
	"fmt"
	"strings"
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A peer that the router has dialled may read through management, but may make changes only if its group names management.
func TestDialledPeerOnlyReads(t *testing.T) {
	group := func(targets ...string) []config.Vhost {
		return openPolicy(func(g *config.Group) {
			g.Name, g.Users, g.Targets, g.ManagementForAll = config.ConnectorGroup, nil, targets, false
		})
	}
	for name, c := range map[string]struct {
		vhosts    []config.Vhost
		confined  bool
		mayChange bool
	}{
		"no policy":      {},
		"no policyVhost": {vhosts: group("*", "$management")},
		"a wildcard":     {vhosts: group("*"), confined: true},
		"by name":        {vhosts: group("*", "$management"), confined: true, mayChange: true},
	} {
		for _, role := range []config.Role{config.RoleRouteContainer, config.RoleNormal} {
			t.Run(name+"/"+string(role), bubbles(func(t *testing.T) {
				connector := config.Connector{Role: role}
				if c.confined {
					connector.PolicyVhost = c.vhosts[0].Hostname
				}
				p := bubble.New(t, bubble.Options{Vhosts: c.vhosts}).Accept(connector)
				login(p)
				p.Write(peer.Open("broker"), peer.Begin())
				p.WantAnything()
				replies := peer.Receiving("replies", 0, "")
				replies.Source.Dynamic = true
				to := p.Attach(replies).Source.Address
				p.Attach(peer.Sending("requests", 1, "$management"))
				p.Write(peer.Flow(0, 0, 2))
				p.WantAnything()
				for i, operation := range []string{"QUERY", "CREATE"} {
					p.Write(peer.With(peer.Settled(1, uint32(i)), encoded(t, &messaging.Message{
						Properties:            &messaging.Properties{ReplyTo: to},
						ApplicationProperties: encoding.Map{{Key: "operation", Value: operation}, {Key: "type", Value: "org.apache.qpid.dispatch.router.config.address"}},
						Body:                  encoding.Map{{Key: "prefix", Value: "p"}},
					})))
					reply, err := messaging.DecodeMessage(p.Until("the reply", "transfer").Payload)
					if err != nil {
						t.Fatal(err)
					}
					status := fmt.Sprint(reply.ApplicationProperties)
					if refused := strings.Contains(status, "read-only for a peer that a connector leads to"); refused != (i == 1 && !c.mayChange) {
						t.Errorf("%s: %s", operation, status)
					}
				}
			}))
		}
	}
}
