package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// Threads that share a temporary queue each create a consumer that selects their own reply.

func selecting(handle uint32, address, selector string) *frames.Attach {
	a := Receiving(fmt.Sprint("consumer", handle), handle, address)
	a.Source.Capabilities, a.Source.Filter = []amqp.Symbol{"temporary-queue"}, filterSetOf(jmsSelectorCode, selector)
	return a
}

// wantSelected attaches a consumer, and checks the replies that it gets at once.
func wantSelected(client *Peer, handle uint32, address, selector, want string) {
	client.T.Helper()
	client.Write(selecting(handle, address, selector), Flow(handle, 0, 10))
	synctest.Wait()
	wantReplies(client, want)
}

func numberedReply(address string, k, size int) *messaging.Message {
	return &messaging.Message{
		Properties:            &messaging.Properties{To: address},
		ApplicationProperties: encoding.Map{{Key: "k", Value: int32(k)}},
		Body:                  strings.Repeat("x", size),
	}
}

func TestSelectedReply_WaitsBesideOtherConsumers(t *testing.T) {
	withTemporaryQueue(t, func(n *network, at *bubble.Router, client *Peer, service *topicSender, address string) {
		wantSelected(client, 1, address, "k = 4", "[]")
		sendAcceptedReplies(service, address, 6, 10)
		wantReplies(client, "[4]")
		wait(70)
		wantSelected(client, 2, address, "k = 2", "[2]")
		client.Write(Accept(0), Accept(1), Detach(1, true), Detach(2, true))
		wantSelected(client, 3, address, "k = 1 OR k = 5", "[1 5]")
		consumeTemporary(client, address, "temporary-queue")
		wantReplies(client, "[0 3]")

		client.Write(Accept(2), Accept(3), Accept(4), Accept(5), Detach(1, true)) // a filtered consumer remains
		synctest.Wait()
		sendAcceptedReplies(service, address, 1, 10)
		wantSelected(client, 4, address, "k = 6", "[6]")
		wantDrops(n, at, 0, 0)
	})
}

func TestSelectedReply_OutlastsAConsumerThatLeavesIt(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		wantSelected(client, 1, address, "k = 9", "[]")
		client.Write(selecting(2, address, "k = 0")) // without credit
		wait(1)
		sendReply(service, address, 10)
		wait(10)
		client.Write(Detach(2, true))
		wait(3)
		wantSelected(client, 3, address, "k = 0", "[0]")
	})
}

// A batch that has waited without any consumer is split. A drain, as of receiveNoWait, waits for the filters.
func TestSelectedReply_AnswersADrain(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		service.send(false, numberedReply(address, 0, 10), numberedReply(address, 1, 10), numberedReply(address, 2, 10))
		wait(10)
		client.Write(selecting(1, address, "k = 1"), Drain(Flow(1, 0, 5)))
		wait(1)
		client.Until("", "transfer handle=1")
		client.Until("", "flow handle=1 link-credit=0 drain")
		wantSelected(client, 2, address, "k <> 1", "[0 2]")
	})
}

func TestSelectedReply_Expires(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		wantSelected(client, 1, address, "k = 9", "[]")
		m := numberedReply(address, 0, 10)
		m.Header = &messaging.Header{TTL: 2000, HasTTL: true}
		service.send(false, m, numberedReply(address, 1, 10))
		wait(5)
		wantSelected(client, 2, address, "k < 9", "[1]")
	})
}

// Replies that are never collected fill the queue, but keep neither the credit nor the bytes of the service's link.
func TestSelectedReply_PassesAFullQueue(t *testing.T) {
	slow.UnderRace(t)
	withTemporaryQueue(t, func(n *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		wantSelected(client, 1, address, "k > 69", "[]")
		sendAcceptedReplies(service, address, 69, 15_000) // 1 MiB
		sendReply(service, address, 15_000)
		wait(3)
		if outcomes := service.All("disposition"); len(outcomes) > 0 {
			n.T.Fatalf("a reply beyond the bound got %v", outcomes)
		}
		sendReply(service, address, 15_000)
		wantReplies(client, "[70]")
		wait(4)
		service.Until("", "disposition first=69 settled ~modified")
		wantSelected(client, 2, address, "k = 0 OR k = 68 OR k = 69", "[0 68]")
	})
}

func TestSelectedReply_PresettledOnesLeaveTheCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		client := jmsClient(r, "client")
		address := createTemporary(client, "temporary-queue")
		wantSelected(client, 1, address, "k = 299", "[]")
		service := publishOn(r.Connect("service"), address)
		for k := range 300 { // more than the link's credit
			service.send(true, numberedReply(address, k, 10))
		}
		wantReplies(client, "[299]")
		wait(70)
		wantSelected(client, 2, address, "k = 0", "[0]")
	})
}

// A client whose queue is full of replies that it does not select is not one that has stopped reading.
func TestSelectedReply_OfASharedService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		client := jmsClient(r, "client")
		address := createTemporary(client, "temporary-queue")
		wantSelected(client, 1, address, "k > 100", "[]")
		service := publishOn(r.Connect("service"), "")
		sendAcceptedReplies(service, createTemporary(jmsClient(r, "other"), "temporary-queue"), 1, 10)
		sendAcceptedReplies(service, address, 69, 15_000)
		wait(5)
		for _, k := range []int{0, 0, 101, 102} {
			service.send(false, numberedReply(address, k, 15_000))
		}
		wantReplies(client, "[101 102]")
		wait(3)
		service.Until("the link is not kept from other clients", "disposition first=71 settled ~modified")
	})
}

// Consumers attach while replies arrive, and while the filters are applied to the waiting ones.
func TestSelectedReply_ConsumersRaceWithReplies(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		raceConsumersWithReplies(client, service, address)
	})
}

// Few schedules let a consumer attach in the middle of a turn of the filter backlog.
func TestSelectedReply_KeepsItsOrderInManySchedules(t *testing.T) {
	slow.UnderRace(t)
	for i := range slow.Size(100, 300) {
		t.Run(fmt.Sprint(i), bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{})
			client := jmsClient(r, "client")
			address := createTemporary(client, "temporary-queue")
			raceConsumersWithReplies(client, publishOn(r.Connect("service"), address), address)
		}))
	}
}

func raceConsumersWithReplies(client *Peer, service *topicSender, address string) {
	wantSelected(client, 1, address, "k < 0", "[]")
	for k := range 60 {
		service.Write(With(Transfer(0, uint32(k)), orPanic(numberedReply(address, k, 10).Append(nil))))
		if handle := uint32(2 + k/10); k%10 == 5 {
			client.Write(selecting(handle, address, fmt.Sprint("k - k / 6 * 6 = ", k/10)), Flow(handle, 0, 10))
		}
	}
	wait(1)
	got := make(map[uint32][]any)
	for _, f := range client.All("transfer") {
		var transfer frames.Transfer
		f.Decode(&transfer)
		got[transfer.Handle] = append(got[transfer.Handle], orPanic(messaging.DecodeMessage(f.Payload)).ApplicationProperties[0].Value)
	}
	for rest := range 6 {
		var want []any
		for k := rest; k < 60; k += 6 {
			want = append(want, k)
		}
		if has := got[uint32(2+rest)]; fmt.Sprint(has) != fmt.Sprint(want) {
			client.T.Errorf("a consumer got %v, want %v", has, want)
		}
	}
}

// A temporary topic is a JMS topic: without a subscriber, a reply is accepted and discarded.
func TestLateReply_ToATemporaryTopicIsDiscarded(t *testing.T) {
	replyWays(t, func(n *network, from, to *bubble.Router) {
		client := jmsClient(to, "client")
		address := createTemporary(client, "temporary-topic")
		earlier := publishOn(from.Connect("earlier"), address)
		consumeTemporary(client, address, "temporary-topic")
		client.Write(Detach(1, true))
		wait(1)
		for _, service := range []*topicSender{earlier, publishOn(from.Connect("named"), address), publishOn(from.Connect("anonymous"), "")} {
			for range 3 {
				wantOutcomeFor(service, address, "accepted")
			}
		}
		consumeTemporary(client, address, "temporary-topic")
		wantReplies(client, "[]")
		wantDrops(n, to, 0, 0)
	})
}

// Requesters that time out leave their replies behind. These must not make a long-lived queue useless.
func TestSelectedReply_DisplacesAbandonedOnes(t *testing.T) {
	slow.UnderRace(t)
	withTemporaryQueue(t, func(n *network, at *bubble.Router, client *Peer, service *topicSender, address string) {
		sendAcceptedReplies(service, address, 69, 15_000) // 1 MiB
		wantSelected(client, 1, address, "k < 0", "[]")
		client.Write(Detach(1, true))
		wait(70)
		wantDrops(n, at, 0, 0)
		sendAcceptedReplies(service, address, 2, 15_000)
		wantSelected(client, 2, address, "k < 3 OR k > 68", "[2 69 70]")
		wantDrops(n, at, 0, 2)
	})
}

// Without selectors, the next consumer takes every reply, so none is abandoned.
func TestEarlyReply_IsNotDisplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		client := jmsClient(r, "client")
		address := createTemporary(client, "temporary-queue")
		service := publishOn(r.Connect("service"), address)
		sendAcceptedReplies(service, address, 69, 15_000)
		wait(70)
		sendReply(service, address, 15_000)
		wait(7)
		service.Until("", "disposition first=69 settled ~modified")
		wantSelected(client, 1, address, "k = 0", "[0]")
	})
}

// The filter backlog forwards a reply under the lock of the connection that has brought it, which may have ended.
func TestSelectedReply_OutlastsItsService(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		sendAcceptedReplies(service, address, 3, 10)
		service.Drop()
		wait(70)
		wantSelected(client, 1, address, "k = 1", "[1]")
		wantSelected(client, 2, address, "k <> 1", "[0 2]")
	})
}

// A reply that is still arriving passes the filter of each new consumer.
func TestSelectedReply_StillArriving(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		wantSelected(client, 1, address, "k = 9", "[]")
		f := Transfer(0, 0)
		for part := range slices.Chunk(orPanic(numberedReply(address, 0, 300_000).Append(nil)), 16_000) {
			service.Write(With(More(f), part))
			f = Next(0)
		}
		wait(1)
		wantSelected(client, 2, address, "k = 8", "[]")
		client.Write(selecting(3, address, "k = 0"), Flow(3, 0, 1))
		wait(1)
		service.Write(f)
		wait(1)
		client.Message("the reply")
		client.Write(Accept(0))
		service.Until("", "disposition first=0 settled state=accepted")
	})
}

// A second consumer attaches while the first has the reply, and gets it when the first gives it up.
func TestSelectedReply_PassesToALaterConsumer(t *testing.T) {
	t.Run("released", func(t *testing.T) {
		withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
			sendAcceptedReplies(service, address, 1, 10)
			client.Write(selecting(1, address, "k = 0"), Flow(1, 0, 1))
			client.Until("", "transfer handle=1")
			wantSelected(client, 2, address, "k < 1", "[]")
			client.Write(Settle(0, messaging.Released))
			wait(1)
			wantReplies(client, "[0]")
		})
	})
	t.Run("unsent", func(t *testing.T) {
		withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
			sendAcceptedReplies(service, address, 2, 10)
			client.WantAnything()
			narrow := Begin()
			narrow.IncomingWindow = 1
			client.BeginSession(1, narrow)
			credit := Flow(0, 0, 10)
			credit.IncomingWindow = 1
			client.Write(On(1, selecting(0, address, "k < 2")), On(1, credit))
			wait(1)
			wantReplies(client, "[0]")
			wantSelected(client, 1, address, "k = 1", "[]")
			client.Write(On(1, Detach(0, true)))
			wait(1)
			wantReplies(client, "[1]")
		})
	})
}

// Credit that other routers hold for future replies does not keep a local service's reply from its consumer.
func TestSelectedReply_OfALocalServiceBesideARemoteOne(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, at *bubble.Router, client *Peer, service *topicSender, address string) {
		sendAcceptedReplies(service, address, 1, 10)
		client.Write(selecting(1, address, "k = 5"), Flow(1, 0, 1))
		wait(1)
		publishOn(at.Connect("local"), address).send(false, numberedReply(address, 5, 10))
		wantReplies(client, "[5]")
	})
}
