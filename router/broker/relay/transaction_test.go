package relay

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/broker/tether"
	"sluice/router/broker/transaction"
	"sluice/router/wire/qd"
)

// senderRelay returns the attached relay of a client that sends to "q", whose far end is on a connection.
func senderRelay(clientID string, to *transport.Conn) *Relay {
	r := &Relay{request: Request{Client: &tether.Client{ID: clientID}, Info: Info{Address: "q"}}}
	r.in.end, r.out.end = end{relay: r, ep: new(transport.Endpoint), state: joined}, end{relay: r, conn: to, state: joined}
	r.near, r.far = &r.in.end, &r.out.end
	return r
}

// Two brokers may give their transactions the same id.
func TestTransactionsFind_SameID(t *testing.T) {
	here, elsewhere := new(transport.Conn), new(transport.Conn)
	at := func(clientID string, broker *transport.Conn) *txn {
		return &txn{coordinator: &coordinator{relay: senderRelay(clientID, broker)}}
	}
	for _, c := range []struct {
		name string
		open []*txn
		want int // -1 for none
	}{
		{"the link's broker is first", []*txn{at("app", here), at("app", elsewhere)}, 0},
		{"the link's broker is second", []*txn{at("app", elsewhere), at("app", here)}, 1},
		{"another client at the link's broker", []*txn{at("other", here), at("app", elsewhere)}, 1},
		{"only another client", []*txn{at("other", here)}, -1},
	} {
		ts := &Transactions{open: map[transaction.ID][]*txn{"0": c.open}}
		if got := slices.Index(c.open, ts.find("0", senderRelay("app", here))); got != c.want {
			t.Errorf("%s: got transaction %d, want %d", c.name, got, c.want)
		}
	}
}

func TestChangesTransaction(t *testing.T) {
	in := func(id transaction.ID) messaging.DeliveryState {
		return transaction.State(id, messaging.DeliveryState{})
	}
	for _, c := range []struct {
		name  string
		first *posting // from the first frame of the delivery
		state messaging.DeliveryState
		far   bool
		want  bool
	}{
		{"no state", nil, messaging.DeliveryState{}, false, false},
		{"same transaction", &posting{txn: &txn{id: "1"}}, in("1"), false, false},
		{"other transaction", &posting{txn: &txn{id: "1"}}, in("2"), false, true},
		{"first frame had no transaction", nil, in("1"), false, true},
		{"from the broker", nil, in("1"), true, false},
		{"malformed state", &posting{txn: new(txn)}, messaging.DeliveryState{Kind: messaging.StateTransactional}, false, true},
	} {
		r := senderRelay("app", nil)
		if c.far {
			r.near, r.far = r.far, r.near
		}
		if got := r.in.changesTransaction(c.first, c.state); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name     string
		outcome  messaging.DeliveryState
		settled  bool
		accepted bool
		failure  string
	}{
		{"accepted", messaging.Accepted, false, true, ""},
		{"settled without an outcome", messaging.DeliveryState{}, true, true, ""},
		{"no outcome yet", messaging.DeliveryState{}, false, false, ""},
		{"released", messaging.DeliveryState{Kind: messaging.StateReleased}, true, false, `a message on the link for "q" was released`},
		{"modified", messaging.DeliveryState{Kind: messaging.StateModified}, true, false, `a message on the link for "q" was modified`},
	} {
		p := &posting{txn: &txn{coordinator: new(coordinator)}}
		p.txn.pending.Store(2) // this message, and the discharge that has not been released
		senderRelay("app", nil).out.judge(p, &transport.Disposition{State: c.outcome, Settled: c.settled})
		var failure string
		if reason := p.txn.failure.Load(); reason != nil {
			failure = *reason
		}
		if p.accepted != c.accepted || failure != c.failure {
			t.Errorf("%s: accepted %v, failure %q; want %v, %q", c.name, p.accepted, failure, c.accepted, c.failure)
		}
	}
}

func TestSkips(t *testing.T) {
	for _, c := range []struct {
		name                   string
		first, cut, over, want bool
	}{
		{"open transaction", true, false, false, false},
		{"transaction has ended", true, false, true, true},
		{"later frame of a message that has begun", false, false, true, false},
		{"first frame is partly written", true, true, true, false},
	} {
		s, p := &senderRelay("app", nil).out, &posting{txn: new(txn)}
		s.cut = c.cut
		p.txn.over.Store(c.over)
		if got := s.skips(&frame{first: c.first, posting: p}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestMovable(t *testing.T) {
	for _, c := range []struct {
		name        string
		coordinator *coordinator
		want        bool
	}{
		{"idle", new(coordinator), true},
		{"no coordinator link", nil, false},
		{"unanswered request", &coordinator{unanswered: 1}, false},
		{"unused transaction", &coordinator{open: map[*txn]struct{}{{}: {}}}, true},
		{"used transaction", &coordinator{open: map[*txn]struct{}{{used: true}: {}}}, false},
		{"two transactions", &coordinator{open: map[*txn]struct{}{{id: "1"}: {}, {id: "2"}: {}}}, false},
	} {
		r := senderRelay("app", nil)
		r.coordinator = c.coordinator
		if got := r.Movable(); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestToBroker_MovedTransaction(t *testing.T) {
	moved := &txn{id: "client", brokerID: "broker"}
	if id, _, err := transaction.ParseState(moved.toBroker(transaction.State("client", messaging.Accepted))); err != nil || id != "broker" {
		t.Errorf("a transactional state has the id %q, %v; want the broker's", id, err)
	}
	if got := moved.toBroker(messaging.Accepted).Kind; got != messaging.StateAccepted {
		t.Errorf("a plain outcome has become %v", got)
	}
}

func TestExchangeToken_FromNextRouter(t *testing.T) {
	const token = "sluice.token:ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	toRouter := transport.NewConn(transport.Config{OfferedCapabilities: []amqp.Symbol{qd.CapStreaming}}, nil, nil)
	for _, c := range []struct {
		name          string
		fromRouter    bool
		offered, want []amqp.Symbol
	}{
		{"passed on to a router", true, []amqp.Symbol{"other", token}, []amqp.Symbol{"other", token}},
		{"hidden from a client", false, []amqp.Symbol{"other", token}, []amqp.Symbol{"other"}},
		{"no token", true, []amqp.Symbol{"other"}, []amqp.Symbol{"other"}},
		{"token of the wrong size", true, []amqp.Symbol{"other", token + "A"}, []amqp.Symbol{"other"}},
	} {
		r := senderRelay("app", toRouter)
		r.request.FromRouter = c.fromRouter
		if got := (&coordinator{relay: r}).exchangeToken(c.offered); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestTicketsOpen_OnlyDeclared(t *testing.T) {
	k := &tickets{redeemed: map[transaction.Ticket]redeemed{}}
	if k.open(transaction.State("0", messaging.Accepted)); k.declared != 0 {
		t.Error("an answer that declares nothing has opened a transaction")
	}
	if k.open(transaction.Declared("0")); k.declared != 1 {
		t.Error("a declared transaction was not opened")
	}
}

func TestTicketsClose(t *testing.T) {
	for _, c := range []struct {
		token         string
		retired, want uint64
		fails         bool
	}{
		{"token", 2, 2, false},
		{"", 2, 0, true},
		{"", 0, 0, false},
	} {
		x := &txn{retired: c.retired}
		if got := (&tickets{token: c.token}).close(x); got != c.want || x.doomed() != c.fails {
			t.Errorf("token %q, %d outcomes: got %d, fails %v; want %d, %v", c.token, c.retired, got, x.doomed(), c.want, c.fails)
		}
	}
}
