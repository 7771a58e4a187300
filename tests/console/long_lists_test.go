package console

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// Routers send the first thousand rows of a longer list, and find the others.
func TestLongLists(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair())
	m.WaitTrunks()
	s := rig.Dial(t, m.Addr("B"), raw.Options{Container: "fleet"}).MustSession()
	for i := range 1100 {
		rig.Receiver(t, s, fmt.Sprintf("device.%04d", i), raw.ReceiverOptions{Credit: 1})
	}
	rig.Sender(t, rig.Session(t, m.Addr("A")), "device.1099", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("Addresses\n1,100+")
	b.Click("Addresses")
	b.WaitFor("50 of 1,100 rows are shown")
	b.Picture("long-list")
	search := func(text string) { b.Do(chromedp.SendKeys("input[type=search]", text)) }
	b.Click("Senders")
	b.WaitFor("device.1099\tIdle\tbalanced\t1\t1\t") // its receiver is beyond the first rows of B
	search("1098")
	b.WaitFor("device.1098\tIdle")
	b.Click("device.1098")
	b.WaitFor("Receivers (1)", "fleet\tis ready for 1 message", "Receivers wait for messages")
	b.Click("Links")
	b.WaitFor("rows are shown")
	search("fleet 1097")
	b.WaitFor("fleet\treceives from\tdevice.1097")
}
