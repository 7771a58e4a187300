package console

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// The first page, the list and an address's page agree on what became of messages that crossed a mesh.
func TestWhereMessagesWent(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Entities = "address {\n prefix: sensors\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	shop := rig.Session(t, m.Addr("E"))
	b := openWithStoppedClock(t, page(m.Router("A")))
	b.WaitFor("3 routers", "Where messages went")

	const count = 20
	send := func(target, to string) *raw.Sender {
		out := rig.Sender(t, shop, target, raw.SenderOptions{Name: to})
		for range count {
			rig.Must(t, out.Send(raw.Numbered(raw.To(to), 100, 0), false))
		}
		return out
	}
	for address, rejected := range map[string]int{"orders": 0, "invoices": 1, "payments": 15} {
		ids := make(chan amqp.DeliveryNumber, count)
		worker := rig.Dial(t, m.Addr("B"), raw.Options{Container: address + "-worker"}).MustSession()
		in := rig.Receiver(t, worker, address, raw.ReceiverOptions{Credit: 100, Manual: true, Frame: func(f *raw.Frame) { ids <- f.ID }})
		out := send(address, address)
		rig.Must(t, in.WaitMessages(count))
		for range rejected {
			in.Settle(<-ids, messaging.Rejected(&amqp.Error{Condition: "app:failed", Description: "<b>no database"}))
		}
		for range count - rejected {
			in.Settle(<-ids, messaging.Accepted)
		}
		rig.Must(t, out.WaitSettled(count))
	}
	rig.Must(t, send("sensors/hall", "sensors/hall").WaitSettled(count))
	rig.Must(t, send("", "ordres").WaitSettled(count))
	browser.Evaluate[float64](b, "window.clock += 10_000")

	const culprit = "rejected by payments-worker: app:failed: <b>no database"
	b.WaitFor("Total\n100\n", "Accepted\n44 4.4/s", "Rejected\n16 1.6/s", "Released\n20 2/s", "Discarded\n20 2/s", "Under way\n0",
		"payments\tFailures\t1.5/s\t15 rejected\t"+culprit, "sensors/hall\tDiscarding\t2/s\t20 discarded\tno subscriber",
		"ordres\tNo receiver\t2/s\t20 released")
	atBothWidths(t, b, "balance")
	b.Click("Addresses")
	b.WaitFor("orders\tFlowing", "invoices\tFailures", "payments\tFailures", "sensors/hall\tDiscarding", "ordres\tNo receiver")
	b.Click("payments")
	b.WaitFor("payments\nFailures", "Total\n20\n", "Accepted\n5 ", "Rejected\n15 ", culprit, "\n15 rejected\n")
	atBothWidths(t, b, "failing-address")
	b.Click("Addresses")
	b.Click("sensors/hall")
	b.WaitFor("sensors/hall\nDiscarding", "Discarded\n20 ")

	// Failures stay on the first page after they have ended.
	browser.Evaluate[float64](b, "window.clock += 20_000")
	b.Click("Overview")
	b.WaitFor("invoices\tIdle\t0/s\t1 rejected")
}
