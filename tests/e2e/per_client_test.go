package e2e

import (
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/transport"
	"sluice/tests/harness/bubble"
)

// Durable subscriptions depend on the container-id, so it must not vary with the path or with
// other links, and must not be that of the primary connection.
func TestPerClient_ContainerID(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 2}
		b.connect(last, true)
		for i, c := range []struct{ client, want string }{{"same", "same"}, {"same", "same"}, {"a~1", "a~1"}, {"", "_"}} {
			addRoutedSender(first.Connect(c.client), 0)
			b.open()[i+1].Do(func(conn *transport.Conn) {
				if got, want := conn.Remote().ContainerID, last.ID+"/"+c.want; got != want {
					t.Errorf("client %d has the container-id %q, want %q", i, got, want)
				}
			})
		}
	})
}

func TestPerClient_GoneWhileDialing(t *testing.T) {
	overRoutedPaths(t, func(t *testing.T, first, last *bubble.Router) {
		b := &limitedBroker{sessions: 2, delay: time.Second}
		b.connect(last, true)
		p := first.Connect("client")
		p.Write(amqptest.Sending("s", 0, "orders"))
		b.want(t, "the connection is being dialed", 0, 0)
		p.Drop()
		time.Sleep(2 * time.Second)
		b.want(t, "it does not outlast the client", 0)
		first.Connect("next").Write(amqptest.Sending("s", 0, "orders"))
		time.Sleep(2 * time.Second)
		b.want(t, "the next client gets one", 0, 1)
	})
}
