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

// The first page finds a queue with a backlog and a busy topic among more addresses than it fetches.
func TestBusiestAddresses(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "B")
	plan.Entities = "address {\n prefix: sensors\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	near, edge := rig.Session(t, m.Addr("A")), rig.Dial(t, m.Addr("E"), raw.Options{Container: "worker"}).MustSession()
	for i := range 1100 {
		rig.Receiver(t, near, fmt.Sprintf("device.%04d", i), raw.ReceiverOptions{Credit: 1})
	}
	all := rig.Receiver(t, near, "sensors/#", raw.ReceiverOptions{Credit: 100})
	matching := []string{"sensors/*", "sensors/hall", "sensors/hall/#", "$share/archive/sensors/#"}
	for _, source := range append(matching, "sensors.*", "sensors/hall/*", "sensors/roof/#") {
		rig.Receiver(t, edge, source, raw.ReceiverOptions{Credit: 100})
	}
	worker := rig.Receiver(t, edge, "jobs", raw.ReceiverOptions{Manual: true})
	jobs, hall := rig.Sender(t, rig.Session(t, m.Addr("E")), "jobs", raw.SenderOptions{}), rig.Sender(t, near, "sensors/hall", raw.SenderOptions{})
	for i := range uint64(30) {
		rig.Must(t, jobs.Send(raw.Numbered(nil, 100, i), true))
	}
	rig.Must(t, hall.Send(raw.Numbered(nil, 100, 0), false))
	rig.Must(t, all.WaitMessages(1))

	b := openWithStoppedClock(t, page(m.Router("E")))
	b.WaitFor("3 routers", "Busiest addresses", "jobs\tMeasuring")
	worker.AddCredit(10)
	for i := range uint64(20) {
		rig.Must(t, hall.Send(raw.Numbered(nil, 100, i), false))
	}
	rig.Must(t, worker.WaitMessages(10))
	rig.Must(t, all.WaitMessages(21))
	browser.Evaluate[float64](b, "window.clock += 10_000")
	b.WaitFor("jobs\tBacklog\t1\t1\t0/s\t1/s\t20\tabout 20 seconds", "sensors/hall\tFlowing\t1\t5\t2/s")
	atBothWidths(t, b, "busiest")
	browser.Evaluate[string](b, `window.clock++, location.hash = "#/addresses/jobs"`) // it polls again, and needs an interval
	b.WaitFor("working through a backlog", "Receivers (1)\nClient\tState\t", "\nworker\t")
	atBothWidths(t, b, "behind")
}

// Jobs that wait behind a long one are no reason for concern.
func TestLongJobIsWorking(t *testing.T) {
	plan := harness.Pair()
	plan.Entities = "address {\n prefix: reports\n workQueue: yes\n unsettledTimeoutSeconds: 600\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	worker := rig.Receiver(t, rig.Session(t, m.Addr("B")), "reports", raw.ReceiverOptions{Manual: true})
	worker.AddCredit(1)
	jobs := rig.Sender(t, rig.Session(t, m.Addr("A")), "reports", raw.SenderOptions{})
	for i := range uint64(3) {
		rig.Must(t, jobs.Send(raw.Numbered(nil, 100, i), false))
	}
	rig.Must(t, worker.WaitMessages(1))

	b := openWithStoppedClock(t, page(m.Router("A")))
	b.WaitFor("2 routers", "reports\tMeasuring")
	browser.Evaluate[float64](b, "window.clock += 10_000")
	b.WaitFor("No problems found", "reports\tWorking")
	atBothWidths(t, b, "working")
}

func TestGuideSearch(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no")))+"console/#/guide")
	b.WaitFor("The sluice guide")
	for range 2 { // the second time, the section is open already
		b.Do(chromedp.SendKeys("input[type=search]", "poison"))
		b.WaitFor("Work queues: Retries and poison messages")
		atBothWidths(t, b, "search")
		b.Click("Work queues: Retries and poison messages")
		b.WaitFor("is a job that can never succeed")
	}
	b.Do(chromedp.SendKeys("input[type=search]", "/../<b>xyzzy%"))
	b.WaitFor("Nothing in the guide matches")
}
