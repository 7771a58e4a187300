package console

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// atBothWidths checks that the view fits a phone, and leaves pictures of it.
func atBothWidths(t *testing.T, b *browser.Page, name string, onPhone ...string) {
	t.Helper()
	b.Picture(name)
	b.Do(chromedp.EmulateViewport(360, 740))
	for _, check := range append(onPhone, "document.documentElement.scrollWidth <= document.documentElement.clientWidth") {
		if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[bool](b, check) }) {
			t.Errorf("%s on a phone: not %s", name, check)
		}
	}
	b.Picture("phone-" + name)
	b.Do(chromedp.EmulateViewport(1280, 800))
}

func TestTopicsRulesAndPermissions(t *testing.T) {
	plan := harness.Pair().WithEdge("factory-edge", "B")
	plan.Self = "stuckDeliverySeconds: 1"
	plan.Entities = "address {\n prefix: sensors\n distribution: topic\n}\npolicy {\n enableVhostPolicy: no\n}\nvhost {\n hostname: shop\n groups: {\n billing: {\n users: tom, ann\n remoteHosts: *\n sources: orders\n allowDynamicSource: yes\n }\n }\n}\n"
	plan.Nodes[1].Entities = "address {\n prefix: jobs\n redeliver: yes\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	stuck(t, m, "B", "A", "orders")
	s := rig.Dial(t, m.Addr("factory-edge"), raw.Options{Container: "dash\u202eboard"}).MustSession()
	for _, source := range []string{"sensors/*", "$share/archive/sensors/#", "sensors/roof/*"} {
		rig.Receiver(t, s, source, raw.ReceiverOptions{Credit: 10})
	}
	rig.Sender(t, rig.Session(t, m.Addr("A")), "sensors/hall", raw.SenderOptions{})

	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("Close the connection", "3 routers")
	atBothWidths(t, b, "worst-problem", "document.querySelector('.problems .command').getBoundingClientRect().bottom < innerHeight")

	browser.Evaluate[string](b, `location.hash = "#/addresses/sensors%2Fhall"`)
	b.WaitFor("Matching subscriptions", "Receivers (2)", "sensors/*\twildcard\tdash\\u202eboard", "sensors/#\tshared\tarchive", "It does not become a receiver")
	if text := b.Text(); strings.Contains(text, "roof") || strings.Contains(text, "\u202e") {
		t.Errorf("a subscription that does not match, or a bidirectional control, in\n%s", text)
	}
	atBothWidths(t, b, "topic")

	b.Click("Configuration")
	b.WaitFor("sensors\tprefix\ttopic", "messages\tall", "jobs\tprefix\tbalanced\tredeliver", "messages\tB")
	atBothWidths(t, b, "rules")

	b.Click("Permissions")
	b.WaitFor("not enforced", "billing\tshop\ttom, ann\t*\tnothing\torders\tallowDynamicSource")
	atBothWidths(t, b, "permissions")

	b.Click("Mesh")
	b.WaitFor("cost 1")
	atBothWidths(t, b, "map", "document.querySelector('.node text').getBoundingClientRect().height >= 13")

	browser.Evaluate[string](b, `location.hash = "#/router/A"`)
	b.WaitFor("CPU cores", "Memory limit")
	atBothWidths(t, b, "router")
}

func TestWaitReason(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	rig.Sender(t, rig.Session(t, r.Addr()), "orders", raw.SenderOptions{})
	b := browser.Open(t, page(r)+"console/#/addresses/orders")
	const state = "waits: nobody receives from this address\tno-receiver"
	b.WaitFor(state)
	b.Click("Links")
	b.WaitFor("A client has one link", state)
}
