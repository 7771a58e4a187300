package console

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// startWorker attaches a worker that asks for one job at a time, and settles each with outcome after a short while.
func startWorker(t *testing.T, s *raw.Session, address string, outcome messaging.DeliveryState) {
	t.Helper()
	ids := make(chan amqp.DeliveryNumber, 1)
	worker := rig.Receiver(t, s, address, raw.ReceiverOptions{Manual: true, Frame: func(f *raw.Frame) { ids <- f.ID }})
	go func() {
		for {
			worker.AddCredit(1)
			select {
			case id := <-ids:
				time.Sleep(200 * time.Millisecond)
				worker.Settle(id, outcome)
			case <-t.Context().Done():
				return
			}
		}
	}()
}

// fourFaults starts a mesh with hung workers, failing workers, a queue without workers and a missing service. Each fault is at
// two or three routers. The queue of the hung workers also has a healthy worker with a backlog.
func fourFaults(t *testing.T) *harness.Mesh {
	t.Helper()
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "stuckDeliverySeconds: 3\n shutdownTimeoutSeconds: 1"
	plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n acceptWhen: queued\n retrySeconds: 300\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	session := func(router, container string) *raw.Session {
		return rig.Dial(t, m.Addr(router), raw.Options{Container: container}).MustSession()
	}
	submit := func(router, address string, n uint64) {
		out := rig.Sender(t, session(router, "shop"), address, raw.SenderOptions{})
		for i := range n {
			rig.Must(t, out.Send(raw.Numbered(nil, 100, i), false))
		}
	}
	for _, router := range []string{"A", "B", "E"} {
		hung := rig.Receiver(t, session(router, "hung-"+router), "jobs/scans", raw.ReceiverOptions{Manual: true})
		hung.AddCredit(1)
		submit(router, "jobs/unattended", 2)
	}
	startWorker(t, session("A", "healthy"), "jobs/scans", messaging.Accepted)
	submit("A", "jobs/scans", 1000)
	for _, router := range []string{"A", "B"} {
		startWorker(t, session(router, "failing-"+router), "jobs/mail", messaging.Modified(true, false, nil))
		rig.Sender(t, session(router, "caller"), "prices", raw.SenderOptions{})
	}
	submit("E", "jobs/mail", 20)
	return m
}

func TestOneCardForEachCause(t *testing.T) {
	b := browser.Open(t, page(fourFaults(t).Router("A")))
	b.WaitFor("Router A: hung-A", "Router B: hung-B", "Router E: hung-E", "failing-A", "failing-B",
		"2 messages wait at router A", "2 messages wait at router B", "2 messages wait at router E", `No receiver for "prices"`, "4 problems")
	headings := browser.Evaluate[[]string](b, `[...document.querySelectorAll(".problems > li > h2")].map((e) => e.lastChild.data).sort()`)
	want := []string{
		`Messages to "jobs/mail" keep failing`, `No receiver for "jobs/unattended"`, `No receiver for "prices"`, `Stuck receiver on "jobs/scans"`,
	}
	if !slices.Equal(headings, want) {
		t.Errorf("the cards are %q, want %q", headings, want)
	}
	b.WaitFor("Routers A, B report it")
	checkFit(t, b, "four-faults")

	b.Click("Look at jobs/scans")
	b.WaitFor("healthy\tis busy", "hung-A\thas")
	red := browser.Evaluate[[]string](b, `[...document.querySelectorAll("tr:has(span.severe)")].map((row) => row.cells[0].innerText).sort()`)
	if got := strings.Join(red, " "); got != "hung-A hung-B hung-E" {
		t.Errorf("the red receivers are %q, want the three hung ones", got)
	}

	b.Click("Overview")
	b.WaitFor("4 problems")
	browser.Evaluate[bool](b, `[...document.querySelectorAll(".members > li")].find((e) => e.innerText.includes("hung-B")).querySelector("button").click(), true`)
	b.Click("Close it")
	b.WaitGone("Router B: hung-B")
	b.WaitFor("Router A: hung-A", "Router E: hung-E")
}

func TestCardsShowQuotesAsTheyAre(t *testing.T) {
	const name = `say "q" \ twice`
	r := harness.Start(t, strings.Replace(harness.Loopback, "id: test", "id: test\n stuckDeliverySeconds: 1", 1))
	rig.Receiver(t, rig.Session(t, r.Addr()), name, raw.ReceiverOptions{Credit: 1, Manual: true})
	rig.Must(t, rig.Sender(t, rig.Session(t, r.Addr()), name, raw.SenderOptions{}).Send(raw.Numbered(nil, 100, 0), false))
	b := browser.Open(t, page(r))
	b.WaitFor(`Stuck receiver on "`+name+`"`, `has 1 message from "`+name+`" and does not settle it`)
	atBothWidths(t, b, "quotes")
}
