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

// queueMesh starts the routers A and B and the edge router E, with the work queues "jobs" and "tasks", and the topic "events".
func queueMesh(t *testing.T, router string) *harness.Mesh {
	t.Helper()
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "shutdownTimeoutSeconds: 1\n " + router
	plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n}\naddress {\n prefix: tasks\n workQueue: yes\n acceptWhen: queued\n}\n" +
		"address {\n prefix: events\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	return m
}

func TestSendSaysWhatHappened(t *testing.T) {
	m := queueMesh(t, "")
	workers := rig.Session(t, m.Addr("B"))
	rig.Receiver(t, workers, "jobs", raw.ReceiverOptions{Name: "jobs", Credit: 10})
	rig.Receiver(t, workers, "events/heard", raw.ReceiverOptions{Name: "events", Credit: 10})
	for _, router := range []string{"A", "E"} {
		b := browser.Open(t, page(m.Router(router)))
		for _, row := range []struct{ address, shown, want string }{
			{"jobs", "Receivers (1)", "The message was accepted after"},
			{"tasks", "Receivers (0)", "Queued: the router has accepted the message without waiting for a worker."},
			{"events%2Fheard", "Receivers (1)", "The message was accepted after"},
			{"events%2Funheard", "Receivers (0)", "Discarded: no subscriber or filter wants the message."},
		} {
			browser.Evaluate[string](b, `location.hash = "#/addresses/`+row.address+`"`)
			b.WaitFor(row.shown)
			b.Click("Send")
			b.WaitFor(row.want)
		}
		b.Do(chromedp.ScrollIntoView(".test"))
		atBothWidths(t, b, "discarded")
	}
}

// The page is opened when the jobs have already waited, and its first figure includes that time.
func TestAgeIsTheJobs(t *testing.T) {
	m := queueMesh(t, "")
	submitJobs(t, m, "E", "tasks", 5)
	waitForReport(m, "E", "no-receivers") // after ten seconds at the earliest
	b := browser.Open(t, page(m.Router("B"))+"#/addresses")
	b.WaitFor("oldest: ")
	const atLeastTen = `/oldest: (\d\d seconds|\d+ minute)/.test(document.body.innerText)`
	if !browser.Evaluate[bool](b, atLeastTen) {
		t.Errorf("the age is not that of the jobs:\n%s", b.Text())
	}
	atBothWidths(t, b, "age")
	b.Click("tasks")
	b.WaitFor("Oldest job\n")
}

func TestShrinkingBacklogHasNoCard(t *testing.T) {
	m := queueMesh(t, "stuckDeliverySeconds: 5")
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("No problems found")
	noBlame := recordTexts(t, b, "do not keep up|Behind")
	submitJobs(t, m, "E", "tasks", 60)
	startWorker(t, rig.Session(t, m.Addr("B")), "tasks", messaging.Accepted) // it needs 12 s
	b.WaitFor("tasks\tBacklog")
	atBothWidths(t, b, "shrinking")
	b.WaitGone("Backlog\t")
	noBlame()
}

func TestSendersAtAllRoutersAreOnTheCard(t *testing.T) {
	m := queueMesh(t, "")
	for _, router := range []string{"A", "B", "B", "E"} {
		rig.Sender(t, rig.Session(t, m.Addr(router)), "prices", raw.SenderOptions{})
	}
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("1 sender waits at router A", "2 senders wait at router B", "1 sender waits at router E", "1 problem")
	atBothWidths(t, b, "senders")
}
