package router

import (
	"testing"
	"testing/synctest"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
)

// inScene is playScene for a test that makes its own assertions.
func inScene(t *testing.T, play func(s *scene)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		play(&scene{t: t, dir: dir, net: &sceneNetwork{dialled: make(chan *amqptest.End, 16)}, refusals: map[string]bool{}})
	})
}

// Only jobs that nobody will resend count as lost.
func TestLostJobs(t *testing.T) {
	for _, c := range []struct {
		name, address string
		credit        uint32 // of a worker that never settles
		want          int
	}{
		{"queued", "accepted", 0, 3},
		{"some without an outcome", "accepted", 2, 3},
		{"all without an outcome", "accepted", 3, 3},
		{"their sender waits", "awaited", 1, 0},
		{"no work queue", "plain", 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			inScene(t, func(s *scene) {
				s.run(`
listener: {host: 127.0.0.1, port: 5672}
address: [{prefix: accepted, workQueue: true, acceptWhen: queued}, {prefix: awaited, workQueue: true}]`)
				s.client("worker", "5672").receiveFrom(c.address, c.credit)
				producer := s.client("producer", "5672")
				handle := producer.sendTo(c.address)
				for range 3 {
					producer.send(handle, messaging.Properties{})
				}
				synctest.Wait()
				s.shutDown()
				if got := s.LostJobs(); got != c.want {
					s.t.Errorf("%d jobs are lost, want %d", got, c.want)
				}
			})
		})
	}
}
