package console

import (
	"fmt"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

func TestLostRouterIsOneCard(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair())
	m.WaitTrunks()
	callers, services := rig.Session(t, m.Addr("A")), rig.Session(t, m.Addr("B"))
	for i := range 8 {
		name := fmt.Sprint("service", i)
		rig.Receiver(t, services, name, raw.ReceiverOptions{Name: name, Credit: 1})
		rig.Sender(t, callers, name, raw.SenderOptions{Name: name})
	}
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("No problems found")
	m.Router("B").Kill()
	b.WaitFor("Router B is lost")
	b.WaitFor(`8 of kind no-receivers began at the same time, such as "service0"`, "1 problem")
	if n := browser.Evaluate[float64](b, `document.querySelectorAll(".problems > li").length`); n != 1 {
		t.Errorf("%v cards, want 1", n)
	}
	atBothWidths(t, b, "folded-problems")
	b.Click("Show the others")
	b.WaitFor(`No receiver for "service7"`, "Hide the others")
}
