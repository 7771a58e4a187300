package relay

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/broker/tether"
	"sluice/router/broker/transaction"
)

func TestFrame_AbortEndsADelivery(t *testing.T) {
	for _, c := range []struct{ more, aborted, want bool }{{false, false, true}, {true, false, false}, {true, true, true}} {
		if f := (frame{Transfer: frames.Transfer{More: c.more, Aborted: c.aborted}}); f.last() != c.want {
			t.Errorf("%+v does not hold", c)
		}
	}
}

func TestRelay_SettleModeIsThatOfTheSender(t *testing.T) {
	r := &Relay{reply: &frames.Attach{SenderSettleMode: amqp.SenderSettleSettled}}
	r.request.Forward.SenderSettleMode = amqp.SenderSettleUnsettled
	r.out.relay = r
	for far, want := range map[*end]amqp.SenderSettleMode{&r.out.end: amqp.SenderSettleUnsettled, &r.in.end: amqp.SenderSettleSettled} {
		if r.far = far; r.settleMode() != want {
			t.Errorf("the client sends: %t; got %v, want %v", r.out.Far(), r.settleMode(), want)
		}
	}
}

func TestEnd_OnlyTheFarOneActsForAClient(t *testing.T) {
	r := senderRelay("app", new(transport.Conn))
	r.request.Client = new(tether.Client)
	if r.far.OnBehalfOf() != r.request.Client || r.near.OnBehalfOf() != nil {
		t.Errorf("the far end acts for %v, and the near one for %v", r.far.OnBehalfOf(), r.near.OnBehalfOf())
	}
}

// A subscription that does not exist yet is no error, because the link then creates it.
func TestLookup_FailsOnlyForOtherErrorsThanNotFound(t *testing.T) {
	for condition, fails := range map[amqp.Condition]bool{amqp.CondNotFound: false, amqp.CondUnauthorizedAccess: true} {
		var l lookupLink
		if l.Refused(transport.CloseCause{Err: amqp.Errorf(condition, "no")}); (l.err != nil) != fails {
			t.Errorf("%s: got %v", condition, l.err)
		}
	}
}

func TestSender_CountsASettlementOnce(t *testing.T) {
	s, d := &Sender{unsettled: 2}, &delivery{begun: true}
	s.settled(new(delivery)) // has not been sent
	s.settled(d)
	if s.settled(d); s.unsettled != 1 {
		t.Errorf("%d deliveries are unsettled, want 1", s.unsettled)
	}
}

func TestTickets_CommitWaitsOnlyForMissingOnes(t *testing.T) {
	for name, change := range map[string]func(*tickets, *txn){
		"nothing was retired":    func(_ *tickets, x *txn) { x.retired = 0 },
		"tickets are not in use": func(k *tickets, _ *txn) { k.redeemed = nil },
		"all have arrived":       func(k *tickets, x *txn) { k.redeemed[x.ticket] = redeemed{count: 2} },
		"it has failed":          func(_ *tickets, x *txn) { x.fail("no") },
	} {
		_, x := coordinating(new(transport.Conn))
		x.retired = 2
		k := &tickets{redeemed: map[transaction.Ticket]redeemed{x.ticket: {count: 1}}, awaited: x}
		if !k.await(x) {
			t.Fatal("the commit does not wait for a missing ticket")
		}
		if change(k, x); k.await(x) {
			t.Errorf("the commit waits although %s", name)
		}
	}
}
