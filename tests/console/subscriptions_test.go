package console

import (
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// A shared subscription with workers at two routers is one row.
func TestSubscriptions(t *testing.T) {
	plan := harness.Pair()
	plan.Entities = "address {\n prefix: sensors\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	b := browser.Open(t, page(m.Router("A")))
	b.Click("Subscriptions")
	b.WaitFor("There are no subscriptions.")

	dashboard := rig.Dial(t, m.Addr("A"), raw.Options{Container: "dashboard"})
	rig.Receiver(t, dashboard.MustSession(), "sensors/*", raw.ReceiverOptions{Credit: 10})
	for _, id := range []string{"A", "B"} {
		rig.Receiver(t, rig.Session(t, m.Addr(id)), "$share/archive/sensors/#", raw.ReceiverOptions{Credit: 10})
	}
	out := rig.Sender(t, rig.Session(t, m.Addr("A")), "sensors/hall", raw.SenderOptions{})
	for i := range uint64(3) {
		rig.Must(t, out.Send(raw.Numbered(nil, 100, i), false))
	}
	b.WaitFor("sensors/*\twildcard\tdashboard\t–\t1\t3\t0\t0\t0\t–\t–\tA", "sensors/#\tshared\tarchive\t–\t2\t3\t0\t0\t0\t–\t–\tA, B")
	b.Click("dashboard")
	b.WaitFor("receives from")
}
