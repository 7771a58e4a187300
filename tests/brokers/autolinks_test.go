package brokers

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// waypoints has each message for an address that begins with w pass through a queue of the broker.
const waypoints = "address {\n prefix: w\n waypoint: yes\n}\n"

// through are the links that bring the messages of an address to a queue, and back.
func through(address, queue string) string {
	var b strings.Builder
	for _, direction := range []string{"out", "in"} {
		fmt.Fprintf(&b, "autoLink {\n address: %s\n direction: %s\n connection: rabbit\n externalAddress: %s\n}\n", address, direction, queue)
	}
	return b.String()
}

// Messages pass through a queue on their way. Senders and receivers use one address, and need not be there at the same time.
// A queue that is not there harms no other.
func TestAutoLinks(t *testing.T) {
	r := sharedRabbit(t)
	for i, p := range places() {
		t.Run(p.name, func(t *testing.T) {
			queue := fmt.Sprint("auto", i)
			m := p.start(t, r.connector("guest")+waypoints+through("w.good", queue)+through("w.bad", "/amq/queue/missing"), waypoints)
			const n = 2000
			c := dial(t, m.Addr(p.client))
			s := c.sender("w.good")
			for i := range n {
				must(t, s.Send(ctx(t), goamqp.NewMessage([]byte(strconv.Itoa(i))), nil))
			}
			in := c.receiver("w.good", 100)
			seen := make([]int, n)
			for left := n; left > 0; {
				msg, err := in.Receive(ctx(t), nil)
				must(t, err)
				i, err := strconv.Atoi(string(msg.GetData()))
				must(t, err)
				if seen[i]++; i%100 == 0 && seen[i] == 1 {
					must(t, in.ReleaseMessage(ctx(t), msg))
					continue
				}
				must(t, in.AcceptMessage(ctx(t), msg))
				left--
			}
			for i, got := range seen {
				if want := 1 + b2i(i%100 == 0); got != want {
					t.Errorf("message %d came %d times, want %d", i, got, want)
				}
			}
			m.Router(p.broker).WaitLog("missing", 1)
		})
	}
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Messages wait in the queue while the broker is away, and go on when it is back.
func TestAutoLinks_BrokerRestarts(t *testing.T) {
	r := sharedRabbit(t)
	p := places()[1]
	m := p.start(t, r.connector("guest")+waypoints+through("w.kept", "/queues/kept-auto"), waypoints)
	c := dial(t, m.Addr(p.client))
	s := c.sender("w.kept")
	const n = 500
	for i := range n {
		must(t, s.Send(ctx(t), goamqp.NewMessage([]byte(strconv.Itoa(i))), nil))
	}
	r.stop()
	r.start()
	in := c.receiver("w.kept", 100)
	seen := map[string]bool{}
	for len(seen) < n {
		msg, err := in.Receive(ctx(t), nil)
		must(t, err)
		seen[string(msg.GetData())] = true
		must(t, in.AcceptMessage(ctx(t), msg))
	}
	if !harness.Eventually(harness.Patience, func() bool { return c.session != nil && s.Send(ctx(t), goamqp.NewMessage([]byte("again")), nil) == nil }) {
		t.Error("the sender does not go on")
	}
}
