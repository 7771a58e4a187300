package relay

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/broker/transaction"
)

// coordinating returns the coordinator of a client, with the open transaction "1" at the broker.
func coordinating(broker *transport.Conn) (*coordinator, *txn) {
	r := senderRelay("app", broker)
	x := &txn{id: "1", brokerID: "1"}
	r.coordinator = &coordinator{relay: r, open: map[*txn]struct{}{x: {}}}
	x.coordinator = r.coordinator
	r.request.Transactions = &Transactions{open: map[transaction.ID][]*txn{"1": {x}}}
	return r.coordinator, x
}

func TestTransactionsJoin_Refusals(t *testing.T) {
	broker, state := new(transport.Conn), transaction.State("1", messaging.DeliveryState{})
	for name, test := range map[string]struct {
		malformed, discharged, fromRouter, elsewhere bool
		want                                         amqp.Condition
		fails                                        bool
	}{
		"open":                    {},
		"malformed":               {malformed: true, want: amqp.CondDecodeError},
		"discharged":              {discharged: true, want: errUnknownID().Condition},
		"overtaken by its commit": {discharged: true, fromRouter: true, want: errUnknownID().Condition, fails: true},
		"at another broker":       {elsewhere: true, want: amqp.CondNotAllowed, fails: true},
	} {
		c, x := coordinating(broker)
		r, s := senderRelay("app", broker), state
		x.discharged, r.request.FromRouter = test.discharged, test.fromRouter
		if test.elsewhere {
			r.far.conn = new(transport.Conn)
		}
		if test.malformed {
			s.Raw = s.Raw[:4]
		}
		got, refusal := c.relay.request.Transactions.join(s, r)
		joins := test.want == ""
		if (got == x) != joins || x.used != joins || !joins && !hasCondition(refusal, test.want) || (x.failure.Load() != nil) != test.fails {
			t.Errorf("%s: joined %v, refusal %v, failed %v", name, got == x, refusal, x.failure.Load() != nil)
		}
		if names(s, x) == test.malformed || names(s, &txn{id: "2"}) {
			t.Errorf("%s: the state names the wrong transaction", name)
		}
	}
}

func TestCheckAcquisition(t *testing.T) {
	for name, test := range map[string]struct {
		id               any
		moved, elsewhere bool
		want             amqp.Condition
	}{
		"no id":             {moved: true},
		"open":              {id: []byte("1")},
		"moved":             {id: []byte("1"), moved: true, want: amqp.CondNotImplemented},
		"moved, as text":    {id: "1", moved: true, want: amqp.CondNotImplemented},
		"at another broker": {id: []byte("1"), elsewhere: true, want: amqp.CondNotAllowed},
	} {
		c, x := coordinating(new(transport.Conn))
		r := senderRelay("app", nil)
		r.near, r.far = r.far, r.near // the client receives
		r.request.Transactions, r.far.conn = c.relay.request.Transactions, c.relay.far.conn
		if test.elsewhere {
			r.far.conn = new(transport.Conn)
		}
		if test.moved {
			x.brokerID = "2"
		}
		properties, _ := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("txn-id"), Value: test.id}})
		if got := r.out.checkAcquisition(properties); (got == nil) != (test.want == "") || got != nil && got.Condition != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestMovable_OnlyBetweenRequests(t *testing.T) {
	for name, change := range map[string]func(*coordinator){
		"":                        func(*coordinator) {},
		"a request is arriving":   func(c *coordinator) { c.partial = []byte{0} },
		"a request is unanswered": func(c *coordinator) { c.unanswered = 1 },
		"a transaction is used":   func(c *coordinator) { c.open[&txn{used: true}] = struct{}{} },
		"the link has ended":      func(c *coordinator) { c.relay.near.state = ended },
	} {
		c, _ := coordinating(nil)
		clear(c.open)
		if change(c); c.relay.Movable() != (name == "") {
			t.Errorf("%q: got %v", name, c.relay.Movable())
		}
	}
}

func TestSender_Bottleneck(t *testing.T) {
	r := senderRelay("app", nil)
	if r.out.Bottleneck(0) != transport.BottleneckNone {
		t.Error("an idle link lacks credit")
	}
	r.available.Store(1)
	if r.out.Bottleneck(0) != transport.BottleneckLinkCredit {
		t.Error("a message waits for credit, and that is not reported")
	}
	r.out.credit.Flow(&frames.Flow{HasLinkCredit: true, LinkCredit: 1})
	if r.out.Bottleneck(0) != transport.BottleneckNone {
		t.Error("a link with credit lacks it")
	}
}
