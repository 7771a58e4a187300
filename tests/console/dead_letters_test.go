package console

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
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

func TestDeadLetterShowsWhyItFailed(t *testing.T) {
	m := rejectingMesh(t)
	out := rig.Sender(t, rig.Session(t, m.Addr("E")), "jobs", raw.SenderOptions{})
	for i, id := range []any{"order-17", uint64(1<<63 + 1), encoding.UUID{15: 1}} {
		job, err := (&messaging.Message{
			Properties: &messaging.Properties{MessageID: id}, ApplicationProperties: encoding.Map{{Key: "shop", Value: "north"}}, Body: fmt.Sprintf("text %d.", i+1),
		}).Append(nil)
		rig.Must(t, err)
		rig.Must(t, out.Send(job, false))
	}
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("has moved 3 jobs")
	b.Click("Look at failed")
	b.WaitFor("The dead letters of jobs arrive here.", "The routers send the dead letters.")
	neverUnused := recordTexts(t, b, "Nobody sends")
	b.Click("Receive here")
	for i, id := range []string{"order-17", "9223372036854775809", "00000000-0000-0000-0000-000000000001"} {
		if i > 0 {
			b.Click("Next")
		}
		waitHeld(t, b, fmt.Sprintf("text %d.", i+1))
		b.WaitFor("Dead letter of\njobs\nReason\nrejected\nAttempts\n1\nError\n", "no such customer", "message-id\n"+id, "shop\nnorth")
	}
	execute(b, "document.querySelector('.test').scrollIntoView()")
	atBothWidths(t, b, "dead-letter")
	b.Click("Accept and remove it")
	b.WaitFor("text 3. removed", "No further job has arrived.")
	b.Click("Put all 2 back")
	execute(b, "document.querySelector('.messages li:last-child summary').click()")
	b.WaitFor("text 1. put back", "message-id\norder-17")
	neverUnused()
	wantTexts(t, m.Addr("A"), "failed", 1, 2)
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
