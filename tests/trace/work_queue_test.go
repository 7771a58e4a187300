package trace

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

var queues = bubble.Options{Addresses: []config.Address{
	{Prefix: "jobs", WorkQueue: true, Retry: 5 * time.Minute, UnsettledTimeout: time.Minute, DeadLetterAddress: "failed"},
	{Prefix: "ledger", SingleActive: true, AcceptWhen: "queued", Distribution: config.Closest},
	{Prefix: "quick", WorkQueue: true, DeadLetterAddress: "failed"},
	{Prefix: "failed", WorkQueue: true},
}}

func (r result) contains(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(r.JSON, text) {
			t.Errorf("want %s in %s", text, r.JSON)
		}
	}
}

func TestWorkQueueSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, queues, "A")
		m.AddEdge(queues, "E").Join(m.Router("A"))
		m.Settle()
		for _, id := range []string{"A", "E"} {
			c := newCourier(t, m.Router(id))
			jobs := c.trace(to("jobs"))
			jobs.want(t, "waits", "senders get no credit", true)
			jobs.contains(t, `"work queue, retries for 5m0s, worker timeout 1m0s"`, `"name":"failed","detail":"dead letters","status":"skipped"`)
			ledger := c.trace(to("ledger"))
			ledger.want(t, "waits", "the message stays in the work queue", true)
			ledger.contains(t, `"work queue, closest, single active worker, accepted when queued, retries for 5m0s or without a limit if nobody would resend the job"`)
			c.trace(to("quick")).contains(t, `"work queue, retries for 5m0s"`)
			c.trace(to("other")).contains(t, `"detail":"balanced"`)
		}
	})
}

func TestPausedJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, queues, "A")
		m.AddEdge(queues, "E").Join(m.Router("A"))
		m.Settle()
		ids := make(chan amqp.DeliveryNumber, 100)
		worker := dial(t, m.Router("A"), "worker").MustSession().MustReceiver("jobs",
			raw.ReceiverOptions{Credit: 10, Manual: true, Frame: func(f *raw.Frame) { ids <- f.ID }})
		out := dial(t, m.Router("E"), "producer").MustSession().MustSender("jobs", raw.SenderOptions{})
		for i := range uint64(3) {
			if err := out.Send(raw.Numbered(nil, 100, i), false); err != nil {
				t.Fatal(err)
			}
		}
		failed := []amqp.DeliveryNumber{<-ids, <-ids, <-ids}
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1100 * time.Millisecond))) // the first pause ends at the next full second
		for _, id := range failed {
			worker.Settle(id, messaging.Modified(true, false, nil))
		}
		time.Sleep(100 * time.Millisecond)
		r := newCourier(t, m.Router("E")).trace(to("jobs"))
		r.want(t, "delivered", "1 receiver", true)
		r.contains(t, "3 paused, 3 waiting")
	})
}

// The dead letters of a tenant's queue stay within the tenant, also if no client uses the queue yet.
func TestDeadLettersOfTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{
			Addresses: []config.Address{{Pattern: "*/jobs", WorkQueue: true, DeadLetterAddress: "failed"}, {Pattern: "*/failed", WorkQueue: true}},
			Configure: func(c *config.Config) {
				tenants := c.Listeners[0]
				tenants.Port, tenants.MultiTenant = "tenants", true
				c.Listeners = append(c.Listeners, tenants)
			},
		}, "A")
		newCourier(t, m.Router("A")).trace(to("acme/jobs")).contains(t, `"name":"acme/failed"`)
	})
}
