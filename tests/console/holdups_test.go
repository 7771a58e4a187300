package console

import (
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// A declared subscription has never had a worker, and the worker of a shared one has left.
func TestAbsentSubscriptionsAreVisible(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Entities = "address {\n prefix: events\n distribution: topic\n}\naddress {\n pattern: $share/billing/events/#\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	audit := rig.Dial(t, m.Addr("B"), raw.Options{Container: "audit-worker"})
	rig.Receiver(t, audit.MustSession(), "$share/audit/events/#", raw.ReceiverOptions{Credit: 10})
	b := browser.Open(t, page(m.Router("A"))+"#/subscriptions")
	b.WaitFor("shared\taudit\t–\t1")
	rig.Must(t, audit.Close())
	b.WaitFor("shared\taudit\t–\t0", "4 minutes")
	submitJobs(t, m, "E", "events/paid", 5)
	b.WaitFor("5\npublishers wait", "never")
	atBothWidths(t, b, "absent-subscriptions")

	b.Click("Overview")
	b.WaitFor(`Subscription "$share/billing/events/#" has no worker`, "publishers wait with 5 messages at router E")
	atBothWidths(t, b, "absent-card")
	browser.Evaluate[string](b, `location.hash = "#/addresses/events%2Fpaid"`)
	b.WaitFor("events/paid\nNo worker", "for a worker of subscription $share/billing/events/#")
	atBothWidths(t, b, "absent-topic")
}

func TestAbsentSubscriptionHasOneCommand(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Entities = "address {\n prefix: events\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	worker := rig.Dial(t, m.Addr("B"), raw.Options{Container: "billing-worker"})
	rig.Receiver(t, worker.MustSession(), "$share/billing/events/#", raw.ReceiverOptions{Credit: 10, Attach: func(a *frames.Attach) {
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
	}})
	b := browser.Open(t, page(m.Router("A"))+"#/subscriptions")
	b.WaitFor("durable\tbilling\t–\t1")
	rig.Must(t, worker.Close())
	b.WaitFor("durable\tbilling\t–\t0")
	for _, id := range []string{"E", "A", "B"} {
		submitJobs(t, m, id, "events/paid", 2)
	}
	openView(b, "addresses/"+url.PathEscape("$share/billing/events/#"))
	b.WaitFor("Router A:", "Router B:", "Router E:", "Waiting\n6", "Subscriptions\n1", "Senders (3)", "shop\tevents/paid", "6\npublishers wait")
	if text := b.Text(); strings.Contains(text, "Nobody sends") || strings.Contains(text, "Under way\n0") {
		t.Errorf("the page denies its publishers or their messages:\n%s", text)
	}
	checkFit(t, b, "absent-subscription")

	commands := browser.Evaluate[[]string](b, "[...document.querySelectorAll('.command code')].map((e) => e.textContent)")
	if len(commands) != 1 {
		t.Fatalf("the page has the commands %q, want one", commands)
	}
	if !strings.HasSuffix(commands[0], " --url ws://"+m.Web("A")+"/console/amqp") {
		t.Fatalf("%s does not connect to the page's router", commands[0])
	}
	if out, err := exec.Command(harness.Path(t), strings.Fields(commands[0])[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", commands[0], err, out)
	}
	b.WaitFor("Its messages come from the publishers of events/#.")
	b.WaitGone("has no worker")
	b.WaitGone("Waiting\n6")
}

func TestStuckGroupIsVisible(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "stuckDeliverySeconds: 2\n shutdownTimeoutSeconds: 1"
	plan.Entities = "address {\n prefix: orders\n messageGroups: yes\n unsettledTimeoutSeconds: 300\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	worker := rig.Dial(t, m.Addr("B"), raw.Options{Container: "order-worker"})
	rig.Receiver(t, worker.MustSession(), "orders", raw.ReceiverOptions{Credit: 10, Manual: true})
	out := rig.Sender(t, rig.Session(t, m.Addr("E")), "orders", raw.SenderOptions{})
	for i := range uint64(4) {
		rig.Must(t, out.Send(raw.Numbered(&messaging.Message{Properties: &messaging.Properties{GroupID: "customer-7"}}, 100, i), false))
	}
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor(`A message group of "orders" is stuck`, `group "customer-7"`, "order-worker", "orders\tGroup stuck\t1\t1")
	atBothWidths(t, b, "stuck-group")
	b.Click("Look at orders")
	b.WaitFor("Waiting\n3", "one of each message group at a time")
}

func TestRateLimitedSendersAreVisible(t *testing.T) {
	plan := harness.Pair()
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Entities = `policy {
 enableVhostPolicy: yes
}
vhost {
 hostname: $default
 allowUnknownUser: yes
 groups: {"$default": {"remoteHosts": "*", "sources": "*", "targets": "*", "allowDynamicSource": true, "maxMessagesPerSecond": 50}}
}
`
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	rig.Receiver(t, rig.Session(t, m.Addr("A")), "readings", raw.ReceiverOptions{Credit: 100})
	out := rig.Sender(t, rig.Dial(t, m.Addr("B"), raw.Options{Container: "chatty-sensor"}).MustSession(), "readings", raw.SenderOptions{})
	go func() {
		for t.Context().Err() == nil && out.Send(raw.Numbered(nil, 100, 0), false) == nil {
			continue
		}
	}()
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("readings\tRate-limited")
	b.Click("readings")
	b.WaitFor("slows 1 sender down", "chatty-sensor\tis slowed by its user's rate limit")
	atBothWidths(t, b, "rate-limited")
}
