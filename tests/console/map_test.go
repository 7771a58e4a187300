package console

import (
	"fmt"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// No line passes behind a box or through a label, whatever the topology and the width.
func TestMapGeometry(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	if got := runScript(t, b, "geometry.js"); got != "ok" {
		t.Errorf("the check has not passed:\n%s", got)
	}
}

// arrows lists the map's arrows as FROM>TO, by where they point on the screen.
const arrows = `[...document.querySelectorAll(".arrow")].map((arrow) => {
	const { a, b } = arrow.getScreenCTM(), names = [...document.querySelectorAll(".node .name")];
	const along = (id) => {
		const { e, f } = names.find((n) => n.textContent === id).getScreenCTM();
		return a * e + b * f;
	};
	return JSON.parse(arrow.parentNode.key).sort((x, y) => along(x) - along(y)).join(">");
}).sort().join(" ")`

// Arrows follow the clients' messages. The console's own requests, which cross every line, make none.
func TestMapShowsThePath(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair().WithEdge("E", "B").WithEdge("F", "A", "B"))
	m.WaitTrunks()
	in := rig.Receiver(t, rig.Session(t, m.Addr("A")), "orders", raw.ReceiverOptions{Credit: 100})
	out := rig.Sender(t, rig.Session(t, m.Addr("E")), "orders", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("A"))+"#/mesh")
	b.WaitFor("F (standby)")
	var got string
	if !harness.Eventually(browser.Patience, func() bool {
		rig.Must(t, out.Send(raw.Numbered(nil, 100, 0), false))
		got = browser.Evaluate[string](b, arrows)
		return got == "B>A E>B"
	}) {
		t.Errorf("after %d messages from E to A, the arrows are %q", in.Messages(), got)
	}
}

// Routers stand in for three brokers: one works, one settles nothing, and one gives no credit.
func TestMapShowsBlockedBrokers(t *testing.T) {
	config := strings.Replace(harness.Listeners(""), "id: test", "id: test\n stuckDeliverySeconds: 1", 1)
	for _, id := range []string{"healthy", "stuck", "full"} {
		broker := harness.Start(t, strings.Replace(harness.Listeners(""), "id: test", "id: "+id, 1))
		if id != "full" {
			rig.Receiver(t, rig.Session(t, broker.Addr()), id, raw.ReceiverOptions{Credit: 10, Manual: true})
		}
		_, port, _ := strings.Cut(broker.Addr(), ":")
		config += fmt.Sprintf("connector {\n name: %[1]s\n role: route-container\n host: 127.0.0.1\n port: %[2]s\n}\n"+
			"autoLink {\n address: %[1]s\n connection: %[1]s\n direction: out\n}\n", id, port)
	}
	r := harness.Start(t, config)
	out := rig.Sender(t, rig.Session(t, r.Addr()), "stuck", raw.SenderOptions{})
	rig.Must(t, out.Send(raw.Numbered(nil, 100, 0), false))
	b := browser.Open(t, page(r))
	b.Click("See the links to it") // in place of "sluice stat auto-links"
	b.WaitFor("full\tBlocked", "healthy\tActive")
	b.Click("Mesh")
	b.WaitFor("stuck\tblocked", "full\tblocked", "gives no credit for full", "healthy\tconnected")
	const red = "[...document.querySelectorAll('.node.severe .name')].map((e) => e.textContent).sort().join()"
	if got := browser.Evaluate[string](b, red); got != "full,stuck" {
		t.Errorf("the red boxes are %q", got)
	}
}

// Neither console takes the requests of the other one for traffic.
func TestTwoConsolesShowAnIdleMap(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair().WithEdge("E", "B"))
	m.WaitTrunks()
	b, other := browser.Open(t, page(m.Router("A"))+"#/mesh"), browser.Open(t, page(m.Router("E"))+"#/mesh")
	b.WaitFor("E\tconnected")
	other.WaitFor("A\tconnected")
	noTraffic := recordTexts(t, b, "gets ")
	// Each new client shows that the page has polled again.
	for clients := range 6 {
		rig.Session(t, m.Addr("B"))
		row := "B\tconnected\trouter\t" + fmt.Sprint(clients+1)
		b.WaitFor(row)
		other.WaitFor(row)
	}
	noTraffic()
	atBothWidths(t, b, "two-consoles")

	rig.Receiver(t, rig.Session(t, m.Addr("A")), "orders", raw.ReceiverOptions{Credit: 100})
	out := rig.Sender(t, rig.Session(t, m.Addr("B")), "orders", raw.SenderOptions{})
	var got string
	if !harness.Eventually(browser.Patience, func() bool {
		rig.Must(t, out.Send(raw.Numbered(nil, 100, 0), false))
		got = browser.Evaluate[string](b, arrows)
		return got == "B>A"
	}) {
		t.Errorf("with messages from B to A, the arrows are %q", got)
	}
}
