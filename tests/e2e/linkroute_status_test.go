package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
)

// Whichever router shuts down, outcomes still arrive, also over a connection other than the primary.
func TestLinkRoute_ShutdownWaitsForBroker(t *testing.T) {
	for i := range 8 {
		at, perClient := i/2, i%2 == 1
		t.Run(fmt.Sprintf("router=%d/perClient=%v", at, perClient), bubbles(func(t *testing.T) {
			path, b := routedPath(t), &limitedBroker{sessions: 1}
			b.connect(path[3], perClient)
			first := path[0].Sender("first", "orders")
			p := path[0].Sender("client", "orders")
			first.Drop()
			p.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("m")))
			start := time.Now()
			path[at].Stop()
			time.Sleep(2 * time.Second)
			p.Until("the sender is asked to stop", "flow drain")
			b.accept()
			p.Until("the outcome", "disposition")
			if path[at].Ended(); time.Since(start) > 5*time.Second {
				t.Errorf("the shutdown took %v", time.Since(start))
			}
		}))
	}
}

func TestLinkRoute_ShutdownWaitsForConsumer(t *testing.T) {
	for at := range 4 {
		t.Run(fmt.Sprint("router=", at), bubbles(func(t *testing.T) {
			path := routedPath(t)
			broker := path[3].Broker("broker")
			time.Sleep(5 * time.Second)
			l := route(path[0], broker, amqptest.Receiving("r", 0, "orders"))
			l.client.Write(amqptest.Flow(0, 0, 1))
			broker.Want("credit", "flow")
			l.sends(amqptest.Transfer(0, 0), amqptest.Text("m"))
			l.client.Want("the message", "transfer")
			path[at].Stop()
			time.Sleep(2 * time.Second)
			l.client.Write(amqptest.Flow(0, 1, 1))
			broker.WantIdle("no new credit")
			l.client.Write(amqptest.Accept(0))
			broker.Want("the outcome", "disposition")
			if path[at].Ended(); at == 0 {
				l.client.WantEnd("no detach comes first")
			}
		}))
	}
}

func TestLinkRoute_Stuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, b := routedPath(t), &limitedBroker{sessions: 1}
		b.connect(path[3], false)
		for _, r := range path {
			r.Inside().StuckAfter(10 * time.Second)
		}
		path[0].Sender("client", "orders").Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("m")))
		time.Sleep(20 * time.Second)
		wantProblems(t, "the last router names the broker", path[3], "stuck-receiver orders")
		wantProblems(t, "the others do not repeat it", path[1])
		for _, r := range path {
			if s := r.Inside().Snapshot(); s.LinksStuck != 1 || (s.OldestUnsettled >= 20*time.Second) != (r == path[3]) {
				t.Errorf("router %s: %d stuck links, oldest delivery %v", r.ID, s.LinksStuck, s.OldestUnsettled)
			}
		}
		b.accept()
		time.Sleep(2 * time.Second)
		wantProblems(t, "it is settled", path[3])
	})
}
