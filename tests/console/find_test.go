package console

import (
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

func TestFind(t *testing.T) {
	plan := harness.Pair().WithEdge("north", "A")
	plan.Self = "shutdownTimeoutSeconds: 1\nspoolDirectory: " + t.TempDir()
	plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n acceptWhen: stored\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	out := rig.Sender(t, rig.Dial(t, m.Addr("north"), raw.Options{}).MustSession(), "jobs", raw.SenderOptions{})
	for _, id := range []string{"order-16", "<b>order/17</b>"} {
		message, err := (&messaging.Message{Properties: &messaging.Properties{MessageID: id}, Body: "secret"}).Append(nil)
		rig.Must(t, err)
		rig.Must(t, out.Send(message, false))
	}
	b := browser.Open(t, page(m.Router("A"))+"#/addresses/jobs")
	b.WaitFor("Disk of north\n2 jobs")
	b.Click("Find")
	b.WaitFor("Ask every router")
	b.Do(chromedp.SendKeys("input[name=id]", "<b>order/17</b>"))
	b.Click("Search")
	b.WaitFor("Searched A, B, north.", "Waiting behind 1 message; also on disk")
	checkFit(t, b, "find")

	b.Do(chromedp.Navigate(page(m.Router("A")) + "#/find/order-18"))
	b.WaitFor("No router has this message")
	m.Router("north").Kill()
	b.Click("Search")
	b.WaitFor("Router north was not searched", "The message was not found, but the search is incomplete")
}
