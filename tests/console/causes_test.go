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

// The state of an address names the same cause as the list of problems, and not the backlog that follows from it.
func TestAddressStateNamesTheCause(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "stuckDeliverySeconds: 2"
	plan.Entities = `address {
 prefix: jobs
 workQueue: yes
 retrySeconds: 300
 waitingHighCount: 4
 waitingLowCount: 2
}
`
	const policy = `policy {
 enableVhostPolicy: yes
}
vhost {
 hostname: $default
 allowUnknownUser: yes
 groups: {"$default": {"remoteHosts": "*", "sources": "*", "targets": "$management, _*, jobs/*",
  "allowDynamicSource": true, "allowAnonymousSender": true}}
}
`
	for i := range plan.Nodes {
		if n := &plan.Nodes[i]; n.Name != "E" {
			n.Entities += policy
		}
	}
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	shop, office := rig.Session(t, m.Addr("E")), rig.Session(t, m.Addr("B"))

	rig.Receiver(t, office, "orders", raw.ReceiverOptions{Name: "orders", Credit: 1})
	rig.Sender(t, shop, "orders", raw.SenderOptions{Name: "orders"})

	ids := make(chan amqp.DeliveryNumber, 100)
	worker := rig.Receiver(t, office, "jobs/failing", raw.ReceiverOptions{Name: "worker", Credit: 10, Manual: true, Frame: func(f *raw.Frame) { ids <- f.ID }})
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
	out := rig.Sender(t, shop, "", raw.SenderOptions{Name: "jobs"})
	for _, to := range []string{"jobs/failing", "jobs/unattended"} {
		for range 8 {
			rig.Must(t, out.Send(raw.Numbered(raw.To(to), 100, 0), false))
		}
	}

	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor(`Edge router E may not send to "orders"`, `Messages to "jobs/failing" keep failing`, `No receiver for "jobs/unattended"`)
	b.Click("Addresses")
	b.WaitFor("orders\tCut off", "jobs/failing\tFailing", "jobs/unattended\tNo receiver")
	atBothWidths(t, b, "causes")
}
