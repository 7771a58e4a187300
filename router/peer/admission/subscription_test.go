package admission

import (
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/forward"
)

func TestSubscriptionsWhereOtherRoutersMulticast(t *testing.T) {
	rt := routerWith()
	rt.Table.AcquireAs(address.Parse("all", rt.Identity), func(address.Address) forward.Treatment {
		return forward.Treatment{Distribution: forward.Multicast, Priority: -1}
	})
	for text, want := range map[string]string{"all": "nobody", "_topo/0/B/x": "nobody", "$share/s/all": "amqp:invalid-field"} {
		s, refusal := rt.parseSubscription(&messaging.Source{Address: text, Capabilities: []amqp.Symbol{capTopic}}, "", "link", "c")
		equal(t, text, s, nil)
		equal(t, text, found(nil, refusal), want)
		equal(t, text+" names the reason", refusal == nil || strings.Contains(refusal.Description, "has distribution: multicast"), true)
	}
	for text, want := range map[string]string{"q": "nobody", "all": "amqp:not-allowed", "gone": "amqp:not-allowed"} {
		equal(t, "an edge router at "+text, found(nil, rt.refuseImplicit(&subscription.Spec{Address: text, Implicit: true})), want)
	}
}

func TestOnlyRepliesToEdgeClientsGetAnAddress(t *testing.T) {
	rt := routerWith("M0q")
	for _, text := range []string{"", "q", "_topo/0/B/temp.x", "_edge/E/$management", "_edge/E/temp.x"} {
		equal(t, text+" without a path", rt.edgeClient(text), nil)
	}
	equal(t, "an ordinary name is no dynamic target", rt.isDynamicTarget(address.Parse("q", rt.Identity), forward.Treatment{Default: true}), false)
}
