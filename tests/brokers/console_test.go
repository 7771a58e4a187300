package brokers

import (
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

// The web console of another router shows the link routes and auto-links of a broker, and takes none of its messages.
func TestConsole(t *testing.T) {
	r := sharedRabbit(t)
	p := place{plan: harness.Pair(), client: "A", broker: "B"}
	p.plan.Self = "shutdownTimeoutSeconds: 1"
	m := p.start(t, r.connector("guest")+toRabbit+waypoints+through("w.good", "console")+through("w.bad", "/queues/missing"), elsewhere+waypoints)
	c := dial(t, m.Addr(p.client))
	for _, address := range []string{"q.console", "w.good"} {
		must(t, c.sender(address).Send(ctx(t), goamqp.NewMessage([]byte("tea")), nil))
	}
	b := browser.Open(t, "http://"+m.Web(p.client)+"/console/")
	show := func(view string, texts ...string) {
		t.Helper()
		browser.Evaluate[string](b, "location.hash = '#/"+view+"'")
		b.WaitFor(texts...)
		b.Picture("rabbit-" + strings.ReplaceAll(view, "/", "-"))
	}
	show("linkroutes", "q\tprefix\tActive\tto the broker\trabbit", "q\tprefix\tActive\tfrom the broker\trabbit", "q\tprefix\tVia B\tto the broker")
	show("autolinks", "w.good\tActive\tto the broker\trabbit\tconsole", "w.good\tActive\tfrom the broker", "w.bad\tFailed\tto the broker\trabbit\t/queues/missing", "(retry in")
	show("mesh", "\tconnected\tbroker")
	show("addresses/q.console", "Links are passed through to a broker.", "Senders (1)", "To brokers (1)", "Use the broker's own tools.")
	show("addresses/w.good", "A broker is attached to this address.", "To brokers (1)", "From brokers (1)", "Tap here")
	for _, address := range []string{"q.console", "w.good"} {
		in := c.receiver(address, 1)
		message, err := in.Receive(ctx(t), nil)
		must(t, err)
		must(t, in.AcceptMessage(ctx(t), message))
	}

	r.stop()
	show("linkroutes", "q\tprefix\tNo broker\tto the broker\trabbit", "q\tprefix\tNo broker\tto the broker\t–")
	b.WaitGone("Via B")
	show("autolinks", "w.good\tNo broker\tto the broker", "w.good\tNo broker\tfrom the broker")
	show("mesh", "\tunreachable\tbroker")
}
