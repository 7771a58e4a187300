package containment

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/broker/transaction"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Each transition is forbidden in turn, for a client that sends and acknowledges in local transactions.
func TestTransaction_ForbiddenEventCostsOneConnection(t *testing.T) {
	missed := forbidEach(t, transaction.ForbidEach, func(t *testing.T) (provoked bool) {
		for _, ending := range []string{"commit", "rollback", "failed commit", "close"} {
			synctest.Test(t, func(t *testing.T) { provoked = provokeTransaction(t, ending) || provoked })
		}
		return provoked
	})
	for _, name := range []string{
		"part failed when active", "commit asked when active", "rolled back when active", "commit asked when failed", "rolled back when failed",
		"committed when deciding", "completed when completing",
	} { // the others need two endings that cross
		if slices.Contains(missed, name) {
			t.Errorf("the scenario does not reach %q", name)
		}
	}
}

const coordinatorLink, sendingLink, receivingLink = 0, 1, 2

func provokeTransaction(t *testing.T, ending string) bool {
	r := bubble.New(t, bubble.Options{Limits: config.Limits{LocalTransactions: true, MaxTransactionBytes: 50_000}})
	victim, consumer := r.Connect("victim"), r.Receiver("consumer", "out", 10)
	coordinator := amqptest.Sending("coordinator", coordinatorLink, "")
	coordinator.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
	victim.Write(coordinator, amqptest.Sending("out", sendingLink, "out"), amqptest.Receiving("in", receivingLink, "in"), amqptest.Flow(receivingLink, 0, 1))
	producer := r.Sender("producer", "in")
	producer.Write(amqptest.With(amqptest.Transfer(0, 0), amqptest.Text("request")))
	victim.WantAnything()

	victim.Write(amqptest.With(amqptest.Transfer(coordinatorLink, 0), transaction.Request{}.Append(nil)))
	var declared frames.Disposition
	victim.Until("the declare is answered", "disposition").Decode(&declared)
	id, _, err := transaction.ParseState(declared.State)
	if err != nil {
		t.Fatal(err)
	}
	next := uint32(0)
	transfer := func(handle uint32, state messaging.DeliveryState, message []byte) {
		next++
		f := amqptest.Transfer(handle, next)
		f.State = state
		victim.Stream(f, message, 10_000)
	}
	steps := []func(){func() {
		victim.Write(amqptest.Settle(0, transaction.State(id, messaging.Accepted)))
		transfer(sendingLink, transaction.State(id, messaging.DeliveryState{}), amqptest.Text("reply"))
	}}
	if ending == "failed commit" {
		steps = append(steps, func() {
			transfer(sendingLink, transaction.State(id, messaging.DeliveryState{}), amqptest.Message(make([]byte, 60_000)))
		})
	}
	delivered := false
	steps = append(steps, func() {
		if ending == "close" {
			return
		}
		transfer(coordinatorLink, messaging.DeliveryState{}, transaction.Request{Discharge: true, ID: id, Fail: ending == "rollback"}.Append(nil))
		if delivered = len(consumer.All("transfer")) > 0; delivered {
			consumer.Write(amqptest.Accept(0))
		}
	})
	if !r.Provoke(victim, steps...) {
		return false
	}
	time.Sleep(time.Second)
	delivered = delivered || len(consumer.All("transfer")) > 0
	successor := r.Receiver("successor", "in", 0)
	if successor.Write(amqptest.Flow(0, 0, 1)); len(successor.All("transfer")) > 0 {
		successor.Write(amqptest.Settle(0, messaging.Released))
	}
	var outcome frames.Disposition
	producer.Until("the message of another client gets its outcome", "disposition").Decode(&outcome)
	if acknowledged := outcome.State.Kind == messaging.StateAccepted; acknowledged != delivered || delivered && ending != "commit" {
		t.Errorf("%s: the request is %v; the reply was delivered: %v", ending, outcome.State.Kind, delivered)
	}
	return true
}
