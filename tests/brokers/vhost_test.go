package brokers

import (
	"fmt"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// Both virtual hosts have the queue, so a message for the wrong one would be accepted too.
func TestRabbit4_VirtualHost(t *testing.T) {
	r := sharedRabbit(t)
	const queue = "/queues/billing"
	r.declare(t, queue, quorum)
	connector := func(attributes string) string {
		return strings.Replace(r.quietConnector(), "}", attributes+"\n}", 1) + routes(" connection: rabbit", "queues")
	}
	conn, err := goamqp.Dial(ctx(t), "amqp://"+r.addr(), &goamqp.ConnOptions{SASLType: goamqp.SASLTypeAnonymous(), HostName: "vhost:prod"})
	must(t, err)
	session, err := conn.NewSession(ctx(t), nil)
	must(t, err)
	prod := &client{t, conn, session}
	defer prod.close()
	in := prod.receiver(queue, 10)

	for _, perClient := range []bool{false, true} {
		attributes := fmt.Sprint("hostname: vhost:prod\nconnectionPerClient: ", perClient)
		c := dial(t, places()[0].start(t, connector(attributes), "").Addr("A"))
		must(t, c.sender(queue).Send(ctx(t), durable(attributes), nil))
		if len(r.leftovers(t, queue)) > 0 {
			t.Fatalf("with %q, the message is in the default virtual host", attributes)
		}
		m := prod.next(in)
		must(t, in.AcceptMessage(ctx(t), m))
		if string(m.GetData()) != attributes {
			t.Errorf("prod has %q, want %q", m.GetData(), attributes)
		}
		c.close()
	}

	refused := harness.Start(t, harness.Loopback+connector("hostname: vhost:missing"))
	refused.WaitLog("check that the peer has the virtual host", 1)
}
