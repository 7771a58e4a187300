package e2e

import (
	"testing"

	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// declaredAtDispatch has Qpid Dispatch declare the transaction "t" with its delivery 0, on the handle 1. It returns a
// function that commits with the given delivery, and fails the test unless the broker gets a rollback instead.
func declaredAtDispatch(t *testing.T, r *bubble.Router) (p *Peer, wantRollback func(id uint32)) {
	broker := r.Broker("broker")
	p = dispatch(t, r)
	a := Sending("txn", 1, "")
	a.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
	p.Write(a)
	channel, _ := attachAt(broker)
	broker.Write(On(channel, Flow(0, 0, 10)))
	p.Until("", "flow handle=1")
	p.Write(With(Transfer(1, 0), []byte(declareBody)))
	broker.Until("", "transfer")
	declared := withTxnID(encoding.DescDeclared, nil, "t", func(*encoding.Composite) {})
	broker.Write(On(channel, Settle(0, messaging.DeliveryState{Kind: messaging.StateDeclared, Raw: declared})))
	p.Until("", "disposition first=0")
	return p, func(id uint32) {
		p.Write(With(Transfer(1, id), dischargeBody("t", false)))
		if _, fail := txnFields(broker.Until("", "transfer").Payload[len(amqpValue):]); !fail {
			t.Error("the transaction was committed without its work")
		}
	}
}

// Qpid Dispatch passes transactional states on over links that all its clients share, and never attaches those again.
func TestDispatch_TransactionalTransfer(t *testing.T) {
	for name, more := range map[string]bool{"one frame": false, "two frames": true} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := interior(t, bubble.Options{LinkRoutes: orders})
			in := r.Receiver("in", "q", 10)
			p, wantRollback := declaredAtDispatch(t, r)
			p.Write(Sending("shared", 2, ""))
			p.Until("", "flow handle=2")
			f := Transfer(2, 1)
			f.State, f.More = inTxn("t", messaging.DeliveryState{}), more
			p.Write(With(f, txnMessage("q", 1, 100)))
			if more {
				p.Write(Next(2))
			}
			p.Until("", "disposition first=1 ~amqp:not-implemented")
			wantRollback(2)
			in.WantIdle("the message was refused")
			p.Write(With(Transfer(2, 3), txnMessage("q", 2, 100)))
			in.Until("the link stays", "transfer")
		}))
	}
}

func TestDispatch_TransactionalOutcome(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := interior(t, bubble.Options{LinkRoutes: orders})
		p, wantRollback := declaredAtDispatch(t, r)
		p.Write(Receiving("in", 2, "q"), Flow(2, 0, 10))
		r.Sender("out", "q").Write(With(Transfer(0, 0), Text("x")))
		p.Until("", "transfer")
		p.Write(Settle(0, inTxn("t", messaging.Accepted)))
		wantRollback(1)
	})(t)
}
