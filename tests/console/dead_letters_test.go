package console

import (
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// rejectingMesh starts a mesh in which a worker at B rejects every job of the queue "jobs", and an edge router E for producers.
func rejectingMesh(t *testing.T) *harness.Mesh {
	t.Helper()
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "stuckDeliverySeconds: 2\n shutdownTimeoutSeconds: 1"
	plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n deadLetterAddress: failed\n}\naddress {\n prefix: failed\n workQueue: yes\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	ids := make(chan amqp.DeliveryNumber, 1000)
	session := rig.Dial(t, m.Addr("B"), raw.Options{Container: "image-worker"}).MustSession()
	worker := rig.Receiver(t, session, "jobs", raw.ReceiverOptions{Credit: 1000, Manual: true, Frame: func(f *raw.Frame) { ids <- f.ID }})
	go func() {
		for {
			select {
			case id := <-ids:
				worker.Settle(id, messaging.Rejected(amqp.Errorf("app:invalid", "no such customer")))
			case <-t.Context().Done():
				return
			}
		}
	}()
	return m
}

// waitForReport waits until a router itself has a problem of a kind, which the list of the mesh may leave out.
func waitForReport(m *harness.Mesh, router, kind string) {
	m.Router(router).WaitMetric(`sluice_problems{kind="`+kind+`"}`, "at least 1", func(n float64) bool { return n > 0 })
}

func wantOneDeadLetterCard(t *testing.T, m *harness.Mesh, picture string, texts ...string) *browser.Page {
	t.Helper()
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor(append(texts, "1 problem", `Jobs of "jobs" have become dead letters`, "image-worker (user anonymous) at router B has rejected",
		"no such customer", "Fix the worker, or correct the jobs.", "--resubmit")...)
	atBothWidths(t, b, picture)
	return b
}

func TestDeadLettersHaveOneCard(t *testing.T) {
	t.Run("with a reader", func(t *testing.T) {
		m := rejectingMesh(t)
		rig.Receiver(t, rig.Session(t, m.Addr("A")), "failed", raw.ReceiverOptions{Credit: 100})
		submitJobs(t, m, "E", "jobs", 50)
		b := wantOneDeadLetterCard(t, m, "dead-letters-read", `has moved 50 jobs of "jobs" to "failed"`)
		b.Click("Look at jobs")
		b.WaitFor("jobs\nDead letters", "Dead letters\n50")
		b.Click("Send")
		b.WaitFor("Dead letter: the job has failed, and a reader of failed has accepted it.")
	})
	t.Run("without a reader", func(t *testing.T) {
		m := rejectingMesh(t)
		submitJobs(t, m, "E", "jobs", 12)
		waitForReport(m, "E", "no-receivers")
		b := wantOneDeadLetterCard(t, m, "dead-letters-unread", "has moved 12 jobs", `Nobody receives from "failed", so it holds 12 dead letters`)
		b.Click("Look at jobs")
		b.WaitFor("for a reader of failed to accept its dead letters", "Receivers (1)")
		atBothWidths(t, b, "dead-letters-queue")
	})
	t.Run("all the time", func(t *testing.T) {
		m := rejectingMesh(t)
		out := rig.Sender(t, rig.Session(t, m.Addr("E")), "jobs", raw.SenderOptions{})
		go func() {
			for t.Context().Err() == nil && out.Send(raw.Numbered(nil, 100, 0), false) == nil {
				time.Sleep(500 * time.Millisecond)
			}
		}()
		waitForReport(m, "E", "no-receivers")
		waitForReport(m, "B", "failing-messages")
		wantOneDeadLetterCard(t, m, "dead-letters-steady", `Nobody receives from "failed"`)
	})
}
