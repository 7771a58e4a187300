package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Some brokers take long to begin a session. A client that wants many links keeps no other one waiting, and those that it
// does not want any more are not asked for.
func TestRouteTakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const atOnce = 64
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{MaxSessions: 1000}})
		broker := r.Broker("broker")
		greedy, patient, other := r.Connect("greedy"), r.Connect("patient"), r.Connect("other")
		for i := range uint32(atOnce + 10) {
			greedy.Write(Sending(fmt.Sprint("greedy", i), i, "orders"))
		}
		begun := broker.All("begin")
		if len(begun) != atOnce {
			t.Fatalf("%d sessions begin at once, want %d", len(begun), atOnce)
		}
		for i := range uint32(2) {
			patient.Write(Sending(fmt.Sprint("patient", i), i, "orders"))
		}
		patient.WantIdle("it waits for its turn")
		other.Write(Sending("other", 0, "orders"))
		broker.WantIdle("it has not begun any")
		answer := func(f Frame) {
			broker.Write(beginAnswer(f.Channel))
		}
		names := func() (list []string) {
			for _, f := range broker.All("attach") {
				var a frames.Attach
				f.Decode(&a)
				list = append(list, a.Name)
			}
			return list
		}
		for _, f := range begun[:4] {
			answer(f)
		}
		if got := fmt.Sprint(names()); got != "[greedy64 patient0 other greedy65]" {
			t.Errorf("four have begun, and the next are %s", got)
		}
		greedy.Drop()
		for _, f := range begun[4:] {
			answer(f)
		}
		if got := fmt.Sprint(names()); got != "[patient1]" {
			t.Errorf("one client has gone, and the next are %s", got)
		}
		broker.Drop()
		patient.Until("", "detach")
	})
}

// If the broker goes, those that wait for their turn hear of it.
func TestRouteTakesTurns_BrokerGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{LinkRoutes: orders, Limits: config.Limits{MaxSessions: 1000}})
		broker, client := r.Broker("broker"), r.Connect("client")
		for i := range uint32(100) {
			client.Write(Receiving(fmt.Sprint(i), i, "orders"))
		}
		client.WantIdle("the broker answers nothing")
		broker.Drop()
		if n := len(client.All("detach closed ~qd:routed-link-lost")); n != 100 {
			t.Errorf("%d of 100 links were refused", n)
		}
	})
}
