package brokers

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// pooledRoutes leads queues and management to a broker. The attribute replaces the connector's frame trace.
func pooledRoutes(r *rabbit, attribute string) string {
	return strings.Replace(r.connector("guest"), "trace: yes", attribute, 1) + routes(" connection: rabbit", "queues", "management")
}

// createQueue declares a classic queue through RabbitMQ's management links, and closes them.
func (c *client) createQueue(address string, exclusive bool) {
	t, paired, settled := c.t, map[string]any{"paired": true}, goamqp.SenderSettleModeSettled.Ptr()
	t.Helper()
	session, err := c.conn.NewSession(ctx(t), nil)
	must(t, err)
	requests := eventually(t, func() (*goamqp.Sender, error) {
		return session.NewSender(ctx(t), "/management", &goamqp.SenderOptions{Name: "pair", Properties: paired, SettlementMode: settled})
	})
	replies := eventually(t, func() (*goamqp.Receiver, error) {
		return session.NewReceiver(ctx(t), "/management", &goamqp.ReceiverOptions{Name: "pair", Properties: paired, RequestedSenderSettleMode: settled})
	})
	time.Sleep(200 * time.Millisecond) // go-amqp grants credit in the background, and RabbitMQ needs it first
	put, me := "PUT", "$me"
	must(t, requests.Send(ctx(t), &goamqp.Message{
		Properties: &goamqp.MessageProperties{MessageID: "1", To: &address, Subject: &put, ReplyTo: &me},
		Value:      map[string]any{"exclusive": exclusive, "durable": !exclusive, "auto_delete": false},
	}, nil))
	reply, err := replies.Receive(ctx(t), nil)
	must(t, err)
	if status := *reply.Properties.Subject; status != "201" {
		t.Fatalf("creating %s: %s %v", address, status, reply.Value)
	}
	must(t, session.Close(ctx(t)))
}

// RabbitMQ allows 64 sessions per connection by default.
func TestLinksBeyondSessionLimit(t *testing.T) {
	const routed, auto, queue = 2000, 500, "/queues/many"
	r, p := sharedRabbit(t), places()[2]
	dial(t, "guest:guest@"+r.addr()).createQueue(queue, false)
	entities := pooledRoutes(r, "")
	for i := range auto {
		entities += fmt.Sprintf("autoLink {\n address: a%d\n externalAddress: %s\n direction: out\n connection: rabbit\n}\n", i, queue)
	}
	m := p.start(t, entities, routes("", "queues"))
	b := m.Router(p.broker)
	b.WaitMetric(`sluice_auto_links{status="active"}`, "all auto-links", func(n float64) bool { return n == auto })
	var c *client
	var senders []*goamqp.Sender
	start := time.Now()
	for i := range routed {
		if i%100 == 0 {
			c = dial(t, m.Addr(p.client))
		}
		senders = append(senders, c.sender(queue))
	}
	t.Logf("attached in %v; the broker's router has %v connections", time.Since(start), b.Metric("sluice_connections"))
	if _, err := c.session.NewSender(ctx(t), "/queues/missing", nil); err == nil {
		t.Error("a link to a missing queue was attached")
	}
	for _, s := range append(senders, c.sender(fmt.Sprint("a", auto-1))) {
		must(t, s.Send(ctx(t), goamqp.NewMessage([]byte("m")), nil))
	}

	// A shutdown waits for the outcome, so the broker does not deliver the message again.
	dial(t, "guest:guest@"+r.addr()).createQueue("/queues/last", false)
	s, in := c.sender("/queues/last"), c.receiver("/queues/last", 1)
	for _, text := range []string{"first", "second"} {
		must(t, s.Send(ctx(t), goamqp.NewMessage([]byte(text)), nil))
	}
	got, err := in.Receive(ctx(t), nil)
	must(t, err)
	b.Signal(syscall.SIGTERM)
	time.Sleep(time.Second)
	must(t, in.AcceptMessage(ctx(t), got))
	b.Wait()
	got, err = dial(t, "guest:guest@"+r.addr()).receiver("/queues/last", 1).Receive(ctx(t), nil)
	must(t, err)
	if text := string(got.GetData()); text != "second" {
		t.Errorf("after the shutdown the queue begins with %q", text)
	}
}

func TestConnectionPerClient(t *testing.T) {
	r := sharedRabbit(t)
	for i, p := range places()[2:] {
		t.Run(p.name, func(t *testing.T) {
			m := p.start(t, pooledRoutes(r, "connectionPerClient: yes"), routes("", "queues", "management"))
			queue := fmt.Sprint("/queues/exclusive", i)
			owner, other := dial(t, m.Addr(p.client)), dial(t, m.Addr(p.client))
			owner.createQueue(queue, true)
			for range 100 { // more than it has sessions
				owner.receiver(queue, 1)
			}
			refusal := func(condition string) {
				t.Helper()
				var err error
				if !harness.Eventually(harness.Patience, func() bool {
					_, err = other.session.NewReceiver(ctx(t), queue, nil)
					return strings.Contains(fmt.Sprint(err), condition)
				}) {
					t.Fatalf("got %v, want %s", err, condition)
				}
			}
			refusal("resource-locked")
			must(t, owner.conn.Close())
			refusal("not-found")

			if b := m.Router(p.broker); i == 0 {
				b.Config(strings.Replace(m.Config(p.broker), "connectionPerClient: yes", "connectionPerClient: no", 1))
				b.Signal(syscall.SIGHUP)
			} else {
				r.stop()
			}
			select {
			case <-other.conn.Done():
			case <-ctx(t).Done():
				t.Error("the client has outlived its broker connection")
			}
		})
	}
}
