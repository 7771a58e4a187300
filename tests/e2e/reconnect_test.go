package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// queueWorker connects a JMS client that receives from a queue on handle 0.
func queueWorker(r *bubble.Router, name, queue string, credit uint32) *amqptest.Peer {
	p, a := jmsClient(r, name), amqptest.Receiving("queue", 0, queue)
	a.Source.Capabilities, a.SenderSettleMode = []amqp.Symbol{"queue"}, amqp.SenderSettleUnsettled
	p.Attach(a)
	p.Write(amqptest.Flow(0, 0, credit))
	wait(1)
	return p
}

// wantJobsKept sends so many jobs before a worker is disconnected, and one more while it is away.
func wantJobsKept(t *testing.T, from, to *bubble.Router, before int, disconnect func()) {
	t.Helper()
	jobs := []string{"0", "1", "2", "3", "4"}[:before+1]
	producer := publishOn(from.Connect("producer"), "jobs")
	producer.send(false, addressedTo(jobs[:before]...)...)
	wait(1)
	disconnect()
	wait(4)
	producer.send(true, addressedTo(jobs[before])...)
	wait(1)
	if got := bodies(queueWorker(to, "again", "jobs", 10)); !slices.Equal(got, jobs) {
		t.Errorf("the worker got %v, want %v", got, jobs)
	}
}

func TestReconnect_ReattachKeepsOtherAddresses(t *testing.T) {
	for _, way := range []string{"AA", "AB", "EF"} {
		for _, before := range []int{0, 4} { // of which the worker has prefetched two
			t.Run(fmt.Sprint(way, before), bubbles(func(t *testing.T) {
				m := newChangingMesh(t, bubble.Options{})
				worker := queueWorker(m.at(way[1:]), "worker", "jobs", 2)
				worker.Attach(amqptest.Receiving("news", 1, "news"))
				wantJobsKept(t, m.at(way[:1]), m.at(way[1:]), before, func() {
					m.reload(config.Address{Prefix: "news", Distribution: config.Multicast})
					m.drain([]any{"news"})
					worker.WantAnything()
					m.step("switch", "news")
					wantForcedClose(worker, "the address has changed")
					m.step("resume", "news")
				})
			}))
		}
	}
}

func TestReconnect_LostBrokerKeepsOtherAddresses(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		broker, worker := jmsBroker(last, "broker"), queueWorker(first, "worker", "jobs", 2)
		subscribeAt(worker, broker, amqptest.Receiving("routed", 1, "orders"))
		wantJobsKept(t, last, first, 4, broker.Drop)
	})
}

// The gaps are too short for the mesh to hear that the address had no receiver.
func TestWorkerWithALinkForEachJobDoesNotWait(t *testing.T) {
	for _, gap := range []time.Duration{0, 5 * time.Millisecond} {
		t.Run(gap.String(), bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
			worker := m.Router("B").Receiver("worker", "jobs", 1)
			producer := publishOn(m.Router("A").Connect("producer"), "jobs")
			producer.send(false, addressedTo(slices.Repeat([]string{"job"}, 20)...)...)
			for job := range uint32(5) {
				time.Sleep(200 * time.Millisecond)
				worker.Until("the next job", "transfer")
				wait(7)
				worker.Write(amqptest.Accept(job), amqptest.Detach(0, true))
				worker.Until("", "detach")
				time.Sleep(gap)
				worker.Write(amqptest.Receiving(fmt.Sprint(job), 0, "jobs"), amqptest.Flow(0, 0, 1))
			}
		}))
	}
}
