package ondemand

import (
	"testing"

	"sluice/amqp/messaging"
	"sluice/router/broker/transaction"
)

func TestPosting_KeepsItsFirstOutcome(t *testing.T) {
	var p posting
	if p.Judge(messaging.DeliveryState{}); p.outcome.Load() != nil {
		t.Fatal("a disposition without an outcome has decided the posting")
	}
	p.Judge(transaction.State("1", messaging.Released))
	if p.Judge(messaging.Accepted); p.outcome.Load().Kind != messaging.StateReleased {
		t.Errorf("the outcome is %v, want released", p.outcome.Load().Kind)
	}
}
