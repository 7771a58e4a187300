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

func TestTrace(t *testing.T) {
	plan := harness.Pair()
	plan.Entities = "address {\n prefix: sensors\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	rig.Receiver(t, rig.Dial(t, m.Addr("A"), raw.Options{Container: "dashboard"}).MustSession(), "sensors/*", raw.ReceiverOptions{Credit: 10})
	rig.Receiver(t, rig.Dial(t, m.Addr("B"), raw.Options{Container: "<b>archiver"}).MustSession(), "$share/archive/sensors/#", raw.ReceiverOptions{})
	b := browser.Open(t, page(m.Router("A"))+"#/trace/sensors%2Fhall")
	b.WaitFor("The message ")
	harness.Eventually(browser.Patience, func() bool { // until A has heard of the subscription at B
		known := strings.Contains(b.Text(), "archiver")
		if !known {
			b.Click("Show path")
			b.WaitFor("The message ")
		}
		return known
	})
	b.WaitFor("The message would wait: receiver <b>archiver at router B: it has no credit.", "receiver dashboard", "shared as archive")
	if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[int](b, "document.querySelectorAll('svg .on-path').length") == 3 }) {
		t.Error("the map does not mark both routers and their connection")
	}
	b.Picture("trace")
	b.Do(chromedp.EmulateViewport(390, 1100))
	if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[bool](b, "document.documentElement.scrollWidth <= 390") }) {
		t.Error("the page is wider than a phone")
	}
	b.Picture("trace-phone")
	browser.Evaluate[bool](b, "((e) => { e.value = 'n:int=x'; return e.dispatchEvent(new Event('input')); })(document.querySelector('textarea'))")
	b.Click("Show path")
	b.WaitFor(`The property "n:int=x" is not valid.`)
}
