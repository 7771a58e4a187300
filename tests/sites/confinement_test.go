package sites

import (
	"context"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router/control/enroll"
)

// confiningShop is a mesh configuration that lets the shop use one address.
func confiningShop(address string) string {
	return `policy: {enableVhostPolicy: true}
vhost:
  - hostname: $default
    allowUnknownUser: true
    groups:
      $shops:
        users: shop
        remoteHosts: "*"
        sources: ` + address + `
        targets: ` + address + `
        allowDynamicSource: true
        allowAnonymousSender: true
      $default: {remoteHosts: "*", sources: "*", targets: "*", allowDynamicSource: true}
`
}

func TestClientsContinueSoonAfterPolicyIsCorrected(t *testing.T) {
	for name, route := range map[string]struct{ from, to string }{
		"sender at the shop":   {"shop:2", "paris:2"},
		"receiver at the shop": {"paris:2", "shop:2"},
	} {
		t.Run(name, func(t *testing.T) {
			withMesh(t, func(m *mesh) {
				m.add("shop", enroll.Edge, "paris")
				m.stop("shop")
				m.stop("paris")
				m.start("paris", "listener: [", "listener: [{host: paris, allowInsecure: true, port: 2}, ")
				m.start("shop", localSections("listener: [{host: shop, allowInsecure: true, port: 2}]")...)
				m.inForce(m.publishYAML(confiningShop("prices")), "paris", "shop")

				_, err := m.manager(route.to, "", goamqp.ConnOptions{}).session.NewReceiver(m.Context(), "orders", nil)
				m.ok(err)
				sender, err := m.manager(route.from, "", goamqp.ConnOptions{}).session.NewSender(m.Context(), "orders", nil)
				m.ok(err)
				getsCreditWithin := func(limit time.Duration) bool {
					ctx, cancel := context.WithTimeout(m.Context(), limit)
					defer cancel()
					_, err := sender.SendWithReceipt(ctx, goamqp.NewMessage(nil), nil)
					return err == nil
				}
				// The edge router tries again after 63 s, and then waits for a minute.
				if getsCreditWithin(70 * time.Second) {
					t.Fatal("the sender got credit for a forbidden address")
				}
				m.publishYAML(confiningShop("orders"))
				if !getsCreditWithin(time.Second) {
					t.Fatal("the sender has no credit 6 s after the policy was corrected")
				}
			})
		})
	}
}

func TestConfinedSiteReportsItsFigures(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("shop", enroll.Edge, "paris")
		m.inForce(m.publishYAML(confiningShop("prices")), "paris", "shop")
		m.stop("shop")
		m.start("shop")
		time.Sleep(20 * time.Second)
		if got := m.routers["paris"].Inside().Snapshot().Edge.Reports; len(got) != 1 || got[0].ID != "shop" {
			t.Errorf("paris has the reports %+v", got)
		}
	})
}
