package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// Transactions on links that lead to no broker.

var noState messaging.DeliveryState

func localOptions(l config.Limits) bubble.Options {
	l.LocalTransactions = true
	return bubble.Options{Limits: l, Addresses: []config.Address{{Prefix: "news", Distribution: config.Topic}}}
}

// onEachCoordinator runs f with the router's coordinator and with a broker's, on one router and across a mesh.
func onEachCoordinator(t *testing.T, l config.Limits, f func(*testing.T, *txnNetwork)) {
	o := localOptions(l)
	for name, start := range map[string]func(*testing.T) *txnNetwork{
		"local": func(t *testing.T) *txnNetwork { return localNetwork(t, o) },
		"local in a mesh": func(t *testing.T) *txnNetwork {
			m := bubble.NewMesh(t, o, "A", "B").Line()
			n := &txnNetwork{mesh: m, near: m.AddEdge(o, "E"), far: m.Router("B")}
			n.near.Join(m.Router("A"))
			m.Settle()
			return n
		},
		"broker":           func(t *testing.T) *txnNetwork { return newTxnNetwork(t, txnPaths[0], o) },
		"broker in a mesh": func(t *testing.T) *txnNetwork { return newTxnNetwork(t, txnPaths[2], o) },
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := start(t)
			f(t, n)
			n.finish()
		}))
	}
}

func localNetwork(t *testing.T, o bubble.Options) *txnNetwork {
	r := bubble.New(t, o)
	return &txnNetwork{near: r, far: r}
}

// farClient is a client at the other end of the network.
func (n *txnNetwork) farClient() *txnClient {
	near := n.near
	n.near = n.far
	defer func() { n.near = near }()
	return n.client()
}

// pass lets time pass, in which the peers read.
func (n *txnNetwork) pass(d time.Duration) {
	for range 10 {
		n.settle()
		time.Sleep(d / 10)
	}
	n.settle()
}

// consumer is a receiver with much credit that all routers know.
func (c *txnClient) consumer(address string) *clientLink {
	l := c.receiver(address)
	c.Write(Flow(l.handle, 0, 5000))
	c.net.pass(2 * time.Second)
	return l
}

// producer is a sender that has had time to get credit.
func (c *txnClient) producer(address string) *clientLink {
	l := c.sender(address)
	c.net.pass(time.Second)
	return l
}

// txnMessage is a message with a number. Its properties name an address if to is not empty.
func txnMessage(to string, number, size int) []byte {
	m := new(messaging.Message)
	if to != "" {
		m = rawclient.To(to)
	}
	return rawclient.Numbered(m, max(size, 8), uint64(number))
}

func (c *txnClient) post(l *clientLink, to string, number, size int) uint32 {
	c.T.Helper()
	return c.transfer(l, inTxn(c.txn, noState), txnMessage(to, number, size), false)
}

// settleAll gives all messages of a link a state, and returns their numbers.
func (c *txnClient) settleAll(l *clientLink, state messaging.DeliveryState) (numbers []int) {
	c.net.pass(time.Second)
	for _, m := range l.inbox {
		numbers = append(numbers, int(rawclient.Number(m.payload)))
		c.Write(Settle(m.id, state))
	}
	l.inbox = nil
	c.net.pass(time.Second)
	return numbers
}

func wantNumbers(t testing.TB, got []int, n int) {
	t.Helper()
	if len(got) != n || !slices.IsSorted(got) || len(slices.Compact(slices.Clone(got))) != n {
		t.Fatalf("got %d messages, %v...; want %d in order", len(got), got[:min(len(got), 10)], n)
	}
}

func (c *txnClient) wantOpen(id uint32, why string) {
	c.T.Helper()
	c.net.pass(time.Second)
	if outcome, known := c.outcomes[id]; known {
		c.T.Fatalf("the outcome is %v, although %s", outcome.Kind, why)
	}
}

func TestPlainSendsWaitForTheCommit(t *testing.T) {
	for _, c := range []struct {
		name, address, target, to string
		count, size               int
	}{
		{"more than the link's capacity", "q", "q", "", 600, 10},
		{"larger than the link's budget", "q", "q", "", 2, 1_200_000},
		{"anonymous", "q", "", "q", 3, 10},
		{"topic", "news", "news", "", 3, 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
				receiver, client := n.farClient(), n.client().declare()
				in, out := receiver.consumer(c.address), client.producer(c.target)
				client.post(out, c.to, 0, c.size)
				if err := client.discharge(true); err != nil {
					t.Fatal(err)
				}
				client.declare()
				for i := range c.count {
					client.post(out, c.to, i+1, c.size)
				}
				client.Write(Detach(out.handle, true)) // as JmsTemplate does
				if n.pass(time.Second); len(in.inbox) > 0 {
					t.Fatal("a message has arrived before the commit")
				}
				commit := client.ask(dischargeBody(client.txn, false))
				client.wantOpen(commit, "the receiver has accepted nothing")
				wantNumbers(t, receiver.settleAll(in, messaging.Accepted), c.count)
				if err := client.rejection(commit); err != nil {
					t.Fatal(err)
				}
			})
		})
	}
}

func TestPlainOutcomesWaitForTheCommit(t *testing.T) {
	for _, c := range []struct {
		name, address string
		size          int
	}{{"small", "q", 10}, {"streamed", "q", 200_000}, {"topic", "news", 10}} {
		t.Run(c.name, func(t *testing.T) {
			onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
				client, sender, bystander := n.client().declare(), n.farClient(), n.client()
				in, other := client.consumer(c.address), bystander.consumer("news")
				out := sender.producer(c.address)
				var last uint32
				for i := range 3 {
					last = sender.transfer(out, noState, txnMessage("", i+1, c.size), false)
				}
				bystander.settleAll(other, messaging.Accepted)
				for attempt := range uint32(3) {
					if attempt > 0 {
						client.Write(Flow(in.handle, 3*attempt, 0)) // so that they have to wait
						_ = client.discharge(true)
						client.declare().Write(Flow(in.handle, 3*attempt, 10))
					}
					n.pass(time.Second)
					for _, m := range in.inbox {
						if got, _ := messaging.DecodeMessage(m.payload); attempt > 0 && (got.Header == nil || got.Header.DeliveryCount != attempt) {
							t.Fatalf("after %d rollbacks the header is %+v", attempt, got.Header)
						}
					}
					wantNumbers(t, client.settleAll(in, inTxn(client.txn, messaging.Accepted)), 3)
					sender.wantOpen(last, "nothing is committed")
				}
				client.Write(Detach(in.handle, true))
				client.commit()
				if n.pass(time.Second); sender.outcome(last).Kind != messaging.StateAccepted || len(other.inbox) > 0 {
					t.Errorf("the outcome is %v, and the other subscriber has %d more", sender.outcome(last).Kind, len(other.inbox))
				}
			})
		})
	}
}

func TestCommitToAJMSTopicNeedsNoSubscriber(t *testing.T) {
	onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
		client := n.client().declare()
		a := Sending("", 0, "weather")
		a.Target.Target.Capabilities = []amqp.Symbol{"topic"}
		named := client.attach(a)
		n.pass(time.Second)
		client.post(named, "", 1, 10)
		m := rawclient.To("weather")
		m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-jms-dest"), Value: int8(1)}}
		client.transfer(client.producer(""), inTxn(client.txn, noState), rawclient.Numbered(m, 8, 2), false)
		commit := client.ask(dischargeBody(client.txn, false))
		n.pass(5 * time.Second)
		if err := client.rejection(commit); err != nil {
			t.Error(err)
		}
	})
}

func TestPoisonMessageEndsAfterTenRollbacks(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := localNetwork(t, localOptions(config.Limits{}))
		client, sender := n.client().declare(), n.client()
		in := client.consumer("q")
		id := sender.transfer(sender.producer("q"), noState, txnMessage("", 1, 10), false)
		deliveries := 0
		for deliveries < 20 && len(client.settleAll(in, inTxn(client.txn, messaging.Accepted))) > 0 {
			deliveries++
			_ = client.discharge(true)
			client.declare()
		}
		if got := sender.outcome(id); deliveries != 10 || got.Kind != messaging.StateModified {
			t.Errorf("%d deliveries, and then %v", deliveries, got.Kind)
		}
		n.finish()
	})(t)
}

// A message that is moved stays with its sender until its successor has an owner.
func TestMoveIsAtLeastOnce(t *testing.T) {
	onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
		mover, other := n.client().declare(), n.farClient()
		from, result := mover.consumer("from"), other.consumer("to")
		to := mover.producer("to")
		original := other.transfer(other.producer("from"), noState, txnMessage("", 1, 10), false)
		move := func() uint32 {
			wantNumbers(t, mover.settleAll(from, inTxn(mover.txn, messaging.Accepted)), 1)
			mover.post(to, "", 1, 10)
			return mover.ask(dischargeBody(mover.txn, false))
		}
		commit := move()
		wantNumbers(t, other.settleAll(result, messaging.Released), 1)
		wantNumbers(t, other.settleAll(result, messaging.Rejected(amqp.Errorf(amqp.CondNotAllowed, "no thanks"))), 1)
		wantTxnError(t, mover.rejection(commit), amqp.CondInternalError, "no thanks")
		mover.declare()
		commit = move()
		other.wantOpen(original, "its successor has no outcome")
		wantNumbers(t, other.settleAll(result, messaging.Accepted), 1)
		if err := mover.rejection(commit); err != nil || other.outcome(original).Kind != messaging.StateAccepted {
			t.Errorf("the commit: %v; the original: %v", err, other.outcome(original).Kind)
		}
	})
}

// The requester accepts no reply before its request has been accepted.
func TestCommitDoesNotWaitForReplies(t *testing.T) {
	onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
		service, requester := n.client().declare(), n.farClient()
		a := Receiving("", 0, "")
		a.Source.Dynamic = true
		replies, requests := requester.attach(a), service.consumer("requests")
		request := requester.transfer(requester.producer("requests"), noState, txnMessage("", 1, 10), false)
		wantNumbers(t, service.settleAll(requests, inTxn(service.txn, messaging.Accepted)), 1)
		replyTo := replies.reply.Source.Address
		service.post(service.producer(replyTo), "", 1, 10)
		service.post(service.producer(""), replyTo, 2, 10)
		commit := service.ask(dischargeBody(service.txn, false))
		n.pass(time.Second)
		if err := service.rejection(commit); err != nil || requester.outcome(request).Kind != messaging.StateAccepted {
			t.Fatalf("the commit: %v; the request: %v", err, requester.outcome(request).Kind)
		}
		wantNumbers(t, slices.Sorted(slices.Values(requester.settleAll(replies, messaging.Accepted))), 2)
	})
}

func TestFailedPlainWorkFailsTheCommit(t *testing.T) {
	limits := config.Limits{TransactionTimeout: 20 * time.Second, MaxTransactionBytes: 100_000, MaxMessageSize: 60_000}
	for words, spoil := range map[string]func(c *txnClient, out *clientLink){
		"maxTransactionBytes": func(c *txnClient, out *clientLink) {
			for range 300 {
				c.post(out, "", 2, 1000)
			}
		},
		"transactionTimeoutSeconds": func(c *txnClient, _ *clientLink) { c.net.pass(21 * time.Second) },
		"max-message-size":          func(c *txnClient, out *clientLink) { c.post(out, "", 2, 70_000) },
		"commit in the middle": func(c *txnClient, out *clientLink) {
			c.transfer(out, inTxn(c.txn, noState), txnMessage("", 2, 10), true)
		},
		"ended in the middle": func(c *txnClient, out *clientLink) {
			c.transfer(out, inTxn(c.txn, noState), txnMessage("", 2, 10), true)
			c.Write(Detach(out.handle, true))
		},
		"its to property": func(c *txnClient, _ *clientLink) { c.post(c.producer(""), "", 2, 10) },
		"was refused":     func(c *txnClient, out *clientLink) { c.send(out, "not AMQP", 0) },
	} {
		t.Run(words, func(t *testing.T) {
			onEachCoordinator(t, limits, func(t *testing.T, n *txnNetwork) {
				client, receiver := n.client().declare(), n.farClient()
				in, out := receiver.consumer("q"), client.producer("q")
				client.post(out, "", 1, 10)
				spoil(client, out)
				wantTxnError(t, client.discharge(false), amqp.CondTransactionRollback, words)
				wantNumbers(t, receiver.settleAll(in, messaging.Accepted), 0)
				if n.broker != nil && slices.Contains(n.broker.events, "commit") {
					t.Error("the broker has committed")
				}
			})
		})
	}
}

func TestCommitWithoutReceiverEnds(t *testing.T) {
	onEachCoordinator(t, config.Limits{TransactionTimeout: 20 * time.Second}, func(t *testing.T, n *txnNetwork) {
		client, receiver := n.client().declare(), n.farClient()
		receiver.consumer("q")
		client.post(client.producer("q"), "", 1, 10)
		n.crash(receiver)
		n.pass(3 * time.Second)
		commit := client.ask(dischargeBody(client.txn, false))
		n.pass(21 * time.Second)
		wantTxnError(t, client.rejection(commit), amqp.CondTransactionRollback, "no receiver")
	})
}

func TestOpenTransactionEndsWithItsClient(t *testing.T) {
	onEachCoordinator(t, config.Limits{}, func(t *testing.T, n *txnNetwork) {
		client, other := n.client().declare(), n.farClient()
		from, result := client.consumer("from"), other.consumer("to")
		other.transfer(other.producer("from"), noState, txnMessage("", 1, 10), false)
		wantNumbers(t, client.settleAll(from, inTxn(client.txn, messaging.Accepted)), 1)
		client.post(client.producer("to"), "", 1, 10)
		next := n.client()
		again := next.consumer("from")
		open, held := 0, int64(0)
		for _, id := range n.near.Inside().Connections() {
			v, _ := n.near.Inside().Connection(id)
			open, held = open+v.Transactions, held+v.TransactionBytes
		}
		if open != 1 || held == 0 {
			t.Errorf("management shows %d transactions with %d bytes", open, held)
		}
		n.crash(client)
		wantNumbers(t, next.settleAll(again, messaging.Accepted), 1)
		wantNumbers(t, other.settleAll(result, messaging.Accepted), 0)
	})
}

// The broker may commit without the client hearing of it.
func TestPlainSendsSurviveACommitInDoubt(t *testing.T) {
	for name, fault := range map[string]func(*txnNetwork, *txnClient){
		"the client goes": (*txnNetwork).crash,
		"the broker goes": func(n *txnNetwork, _ *txnClient) { n.brokers = nil; n.broker.Drop() },
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newTxnNetwork(t, txnPaths[0], bubble.Options{})
			client, receiver := n.client().declare(), n.client()
			in := receiver.consumer("q")
			client.post(client.producer("q"), "", 1, 10)
			client.ask(dischargeBody(client.txn, false))
			client.step()
			fault(n, client)
			wantNumbers(t, receiver.settleAll(in, messaging.Accepted), 1)
			n.finish()
		}))
	}
}

func TestShutdownLetsALocalTransactionCommit(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := localNetwork(t, localOptions(config.Limits{}))
		client, receiver := n.client().declare(), n.client()
		in := receiver.consumer("q")
		client.post(client.producer("q"), "", 1, 10)
		n.settle()
		n.near.Stop()
		n.pass(time.Second)
		commit := client.ask(dischargeBody(client.txn, false))
		receiver.until("the message", func() bool { return len(in.inbox) > 0 })
		receiver.Write(Settle(in.inbox[0].id, messaging.Accepted))
		if err := client.rejection(commit); err != nil {
			t.Error(err)
		}
		n.finish()
	})(t)
}

func TestLocalCoordinatorRefusesBadRequests(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := localNetwork(t, localOptions(config.Limits{}))
		client := n.client().declare()
		wantTxnError(t, client.rejection(client.ask(txnMessage("", 1, 10))), amqp.CondDecodeError, "declare or a discharge")
		wantTxnError(t, client.rejection(client.ask([]byte(amqpValue+"\x00\x53\x31\xc0\x04\x01\xa0\x01g"))), amqp.CondNotImplemented, "distributed")
		thief := n.client().declare()
		thief.txn = client.txn
		wantTxnError(t, thief.discharge(true), amqp.CondTransactionUnknownID, "this connection")
		client.commit()
		wantTxnError(t, client.discharge(false), amqp.CondTransactionUnknownID, "discharged")
		wantRefusal(t, n.near, "message", "$coordinator", string(amqp.CondTransactionUnknownID))
		n.finish()
	})(t)
}

func TestLocalTransactionRefusesBrokers(t *testing.T) {
	for address, remedy := range map[string]string{"orders": "prefix: $coordinator", "stage": "prefix: $coordinator", "copies": "without transactions"} {
		t.Run(address, bubbles(func(t *testing.T) {
			o := localOptions(config.Limits{})
			o.LinkRoutes = orders[:2]
			o.Addresses = []config.Address{{Prefix: "stage", EgressPhase: 1}, {Prefix: "copies", EgressPhase: 1, Distribution: config.Multicast}}
			o.AutoLinks = []config.AutoLink{{Address: "stage", ContainerID: "broker"}, {Address: "copies", ContainerID: "broker"}}
			n := localNetwork(t, o)
			n.broker = n.addBroker(n.near, "broker") // which fails the test if it sees a txn-id
			client := n.client().declare()
			client.post(client.producer(address), "", 1, 10)
			wantTxnError(t, client.discharge(false), amqp.CondTransactionRollback, remedy)
			a := Receiving("", 0, address)
			a.Source.Capabilities = []amqp.Symbol{"queue"}
			wantTxnError(t, client.attach(a).refusal(), amqp.CondNotAllowed, remedy)
			n.finish()
		}))
	}
}

func TestRouterNeverStandsInForABroker(t *testing.T) {
	coordinator := func(n *txnNetwork, r *bubble.Router) *amqp.Error {
		n.near = r
		a := Sending("", 0, "")
		a.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
		return n.client().attach(a).refusal()
	}
	for _, at := range []string{"E", "A", "B", "F"} {
		t.Run(fmt.Sprint("the route is at ", at), bubbles(func(t *testing.T) {
			o := localOptions(config.Limits{})
			m := bubble.NewMesh(t, o, "A", "B").Line()
			n := &txnNetwork{mesh: m}
			wantTxnError(t, coordinator(n, m.AddEdge(o, "E")), qd.CondNoRoute, "") // it cannot know
			m.Router("E").Join(m.Router("A"))
			m.AddEdge(o, "F").Join(m.Router("B"))
			m.Settle()
			n.near = m.Router("A")
			early := n.client().declare()
			addRoutes(t, m.Router(at), orders[2])
			m.Settle()
			for _, id := range strings.Fields("E A B F") {
				wantTxnError(t, coordinator(n, m.Router(id)), qd.CondNoRoute, "")
			}
			wantTxnError(t, early.rejection(early.ask([]byte(declareBody))), qd.CondNoRoute, "")
			n.finish()
		}))
	}
}

// receive notes a frame of a message.
func (l *clientLink) receive(t *frames.Transfer, payload []byte) {
	if l.partial == nil {
		l.partial = &clientMessage{id: uint32(t.DeliveryID), name: label(payload)}
	}
	if l.partial.payload = append(l.partial.payload, payload...); !t.More {
		l.inbox, l.partial = append(l.inbox, *l.partial), nil
	}
}
