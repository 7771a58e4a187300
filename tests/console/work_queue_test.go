package console

import (
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// failingQueue starts a mesh in which an edge router holds eight jobs that the only worker keeps failing.
func failingQueue(t *testing.T) *harness.Mesh {
	plan := harness.Pair().WithEdge("factory-north", "A")
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Entities = `address {
 prefix: jobs
 workQueue: yes
 retrySeconds: 300
 unsettledTimeoutSeconds: 90
 deadLetterAddress: failed
}
address {
 prefix: ledger
 singleActive: yes
 acceptWhen: queued
 deadLetterAddress: failed
}
address {
 prefix: failed
 workQueue: yes
}
`
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	factory := rig.Dial(t, m.Addr("factory-north"), raw.Options{Container: "camera"}).MustSession()
	office := rig.Dial(t, m.Addr("B"), raw.Options{Container: "image-worker"}).MustSession()
	ids := make(chan amqp.DeliveryNumber, 100)
	worker := rig.Receiver(t, office, "jobs/images", raw.ReceiverOptions{Name: "worker", Credit: 10, Manual: true, Frame: func(f *raw.Frame) { ids <- f.ID }})
	go func() {
		for {
			select {
			case id := <-ids:
				worker.Settle(id, messaging.Modified(true, false, nil))
			case <-t.Context().Done():
				return
			}
		}
	}()
	for _, name := range []string{"ledger", "failed"} {
		rig.Receiver(t, office, name, raw.ReceiverOptions{Name: name, Credit: 10})
	}
	out := rig.Sender(t, factory, "jobs/images", raw.SenderOptions{})
	for i := range uint64(8) {
		rig.Must(t, out.Send(raw.Numbered(nil, 100, i), false))
	}
	// An address with a long name, a long state and a waiting time makes the tables as wide as they get.
	anonymous := rig.Sender(t, factory, "", raw.SenderOptions{Name: "anonymous"})
	rig.Must(t, anonymous.Send(raw.Numbered(raw.To("jobs/north/line7/quality_inspection/measurements"), 100, 0), false))
	return m
}

// checkFit checks at desktop and phone width that neither the page nor a table or diagram in it has to be scrolled sideways.
// It leaves a picture of each width in each theme.
func checkFit(t *testing.T, b *browser.Page, name string) {
	t.Helper()
	const overflow = "Math.max(...[document.documentElement, ...document.querySelectorAll('.scroll, .diagram')].map((e) => e.scrollWidth - e.clientWidth))"
	for size, width := range map[string]int64{"phone": 390, "desktop": 1360} {
		b.Do(chromedp.EmulateViewport(width, 1100))
		for _, theme := range []string{"dark", "light"} {
			b.Prefers(theme)
			b.Picture(name + "-" + size + "-" + theme)
		}
		if n := browser.Evaluate[int](b, overflow); n > 0 {
			t.Errorf("%s is %d pixels too wide at %d pixels", name, n, width)
		}
	}
	b.Do(chromedp.EmulateViewport(1360, 1100))
}

func TestWorkQueue(t *testing.T) {
	b := browser.Open(t, page(failingQueue(t).Router("A"))+"#/addresses")
	b.WaitFor("jobs/images\tFailing\twork queue\nretries for 5 minutes, dead letters to failed", "single active, accepted when queued, retries for 5 minutes",
		"8\n8 paused\n\toldest: ")
	checkFit(t, b, "addresses")
	b.Click("jobs/images")
	b.WaitFor("Paused\n8", "Retries\nfor 5 minutes", "Worker timeout\n90 seconds", "A job is accepted\nwhen it is done")
	checkFit(t, b, "work-queue")
	b.Click("failed")
	b.WaitFor("Dead-letter address\nnone")
	for _, view := range []struct{ name, text string }{ // no view's text is on the view before it
		{"Links", "image-worker"}, {"Overview", "Busiest addresses"}, {"Connections", "image-worker"}, {"Configuration", "ledger"},
	} {
		b.Click(view.name)
		b.WaitFor(view.text)
		checkFit(t, b, view.name)
	}
	browser.Evaluate[string](b, `location.hash = "#/trace/jobs%2Fimages"`)
	b.WaitFor("address jobs/images work queue, retries for 5m0s", "address failed dead letters")
	checkFit(t, b, "trace")
	b.Click("failed")
	b.WaitFor("Dead-letter address\nnone")
}

// A retry is a delivery that leaves the backlog as it is, so the delivery rate says nothing about the waiting time.
func TestNoWaitingTimeDuringRetries(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	browser.Evaluate[bool](b, `import("/console/states.js").then(({ describeAddress }) => {
		const texts = [[0, 0], [2, 0], [0, 40]].map(([failedAttempts, paused]) => {
			const a = { name: "jobs", patterns: [], waiting: 40, backlog: 40, paused };
			const history = { rate: (_, name) => ({ toClients: 2, failedAttempts })[name] ?? 0 };
			return describeAddress(a, { traffic: { addresses: new Map([["jobs", a]]), balances: new Map(), history, missing: [] }, reports: [] }).wait.text;
		});
		document.body.append("waiting times: " + texts.join(", "));
	}), true`)
	b.WaitFor("waiting times: about 20 seconds, –, –")
}
