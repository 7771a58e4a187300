package router

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// noteLines is step for a scene in which only the lines that contain one of the words matter.
func (s *scene) noteLines(title string, words ...string) {
	s.note("# %s", title)
	for _, line := range s.observe() {
		for _, word := range words {
			if strings.Contains(line, word) {
				s.note("%s", line)
				break
			}
		}
	}
}

func TestTranscriptStalledMessage(t *testing.T) {
	playScene(t, func(s *scene) {
		s.run(`
listener: [{host: 127.0.0.1, port: 5672, idleTimeoutSeconds: 0}]
address: [{prefix: q, stallTimeoutSeconds: 3, wholeBytes: 0}]`)
		slow, other, reader := s.client("slow", "5672"), s.client("other", "5672"), s.client("reader", "5672")
		reader.receiveFrom("q", 10)
		handle, message := slow.sendTo("q"), amqptest.Message(make([]byte, 400_000))
		for i := range 25 { // half of the message
			slow.Write(amqptest.With(amqptest.More(amqptest.Transfer(handle, 0)), message[i*8000:][:8000]))
			synctest.Wait()
		}
		s.skip()
		other.send(other.sendTo("q"), messaging.Properties{})
		time.Sleep(2500 * time.Millisecond)
		s.noteLines("within stallTimeoutSeconds", "warning", "slow <-")
		time.Sleep(4 * time.Second)
		s.noteLines("after it", "warning", "slow <-")
	})
}

func TestTranscriptSendersAtShutdown(t *testing.T) {
	playScene(t, func(s *scene) {
		s.run(`
router: {shutdownTimeoutSeconds: 10}
listener: [{host: 127.0.0.1, port: 5672}]`)
		reader, waiting := s.client("reader", "5672"), s.client("waiting", "5672")
		reader.receiveFrom("q", 1000)
		waiting.receiveFrom("quiet", 1)
		unsettled, presettled := s.client("unsettled", "5672"), s.client("presettled", "5672")
		unsettled.sendTo("q")
		presettled.sendTo("q")
		s.skip()
		began, done := time.Now(), make(chan time.Duration, 1)
		go func() { done <- s.shutDown() }()
		time.Sleep(2 * time.Millisecond) // between two polls of the shutdown

		// Both senders ignore the drain, and send ten messages a second. The pre-settled one also ignores the detach.
		var received uint32
		last := map[string]time.Duration{}
		for id := range uint32(15) {
			unsettled.transfer(0, noState, amqptest.Text("unsettled"))
			presettled.Write(amqptest.With(amqptest.Settled(0, id), amqptest.Text("pre-settled")))
			for _, f := range reader.All("transfer") {
				if strings.HasSuffix(string(f.Payload), "unsettled") {
					last["unsettled"] = time.Since(began)
					reader.Write(amqptest.Accept(received))
				} else {
					last["pre-settled"] = time.Since(began)
				}
				received++
			}
			for _, f := range presettled.All("detach") {
				s.note("by %v: %s", time.Since(began), f.Text)
			}
			time.Sleep(100 * time.Millisecond)
		}
		s.note("last messages delivered: %v", last)
		s.note("the unsettled sender has %d dispositions and %d detaches", len(unsettled.All("disposition")), len(unsettled.All("detach")))
		s.note("ended long before the timeout: %v", <-done < 5*time.Second)
	})
}

func TestTranscriptJobsOfAStoppingEdge(t *testing.T) {
	const queues = "address: [{prefix: jobs, workQueue: true, acceptWhen: queued}]\n"
	playScene(t, func(s *scene) {
		s.run(queues + `router: {id: E, mode: edge, shutdownTimeoutSeconds: 10}
listener: [{host: 127.0.0.1, port: 5672}]
connector: [{host: 127.0.0.1, port: 5674, role: edge}]`)
		s.run(queues + `router: {id: A, mode: interior}
listener: [{host: 127.0.0.1, port: 6672}, {host: 127.0.0.1, port: 5674, role: edge}]`)
		worker := s.client("worker", "6672")
		worker.receiveFrom("jobs", 0)
		time.Sleep(2 * time.Second)
		p := s.client("c", "5672")
		handle := p.sendTo("jobs")
		for range 3 {
			p.send(handle, messaging.Properties{})
		}
		s.skip()
		s.note("the edge router ends long before its timeout: %v", s.shutDown() < 5*time.Second)
		s.noteLines("it reports no loss", "log ROUTER ")
		worker.Write(amqptest.Flow(0, 0, 10))
		time.Sleep(time.Second)
		s.note("the worker at the interior router then gets %d jobs", len(worker.All("transfer")))
		worker.Write(amqptest.Disposition(amqp.RoleReceiver, 0, 2, true, amqptest.Accept(0).State), &frames.Close{})
	})
}
