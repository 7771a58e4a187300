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
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A JMS requester may create the consumer of its temporary queue only after its send has returned.

// sendReply sends a reply whose property k is its number.
func sendReply(service *topicSender, address string, size int) {
	service.send(false, &messaging.Message{
		Properties:            &messaging.Properties{To: address},
		ApplicationProperties: encoding.Map{{Key: "k", Value: int32(service.sent)}},
		Body:                  strings.Repeat("x", size),
	})
}

// sendAcceptedReplies waits for each outcome, as a JMS service does.
func sendAcceptedReplies(service *topicSender, address string, n, size int) {
	service.T.Helper()
	for range n {
		sendReply(service, address, size)
		service.Until("there is no consumer", fmt.Sprintf("disposition first=%d settled state=accepted", service.sent-1))
	}
}

func wantReplies(client *Peer, want string) {
	client.T.Helper()
	var got []any
	for _, m := range messagesAt(client) {
		got = append(got, m.ApplicationProperties[0].Value)
	}
	if fmt.Sprint(got) != want {
		client.T.Errorf("the consumer got the replies %v, want %s", got, want)
	}
}

// withTemporaryQueue runs a test for each placement, with a service that has a named or an anonymous link.
func withTemporaryQueue(t *testing.T, test func(n *network, at *bubble.Router, client *Peer, service *topicSender, address string)) {
	for _, way := range []string{"A-A", "B-A", "E-E", "E-B", "B-E", "E-F"} {
		for _, anonymous := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/anonymous=%t", way, anonymous), bubbles(func(t *testing.T) {
				n := edgeNetwork(t, bubble.Options{})
				from, to := n.at(way[:1]), n.at(way[2:])
				client := jmsClient(to, "client")
				address := createTemporary(client, "temporary-queue")
				target := address
				if anonymous {
					target = ""
				}
				test(n, to, client, publishOn(from.Connect("service"), target), address)
			}))
		}
	}
}

func TestEarlyReply_WaitsForEachConsumer(t *testing.T) {
	slow.UnderRace(t)
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		sendAcceptedReplies(service, address, 3, 10_000)
		wait(120)
		consumeTemporary(client, address, "temporary-queue")
		wantReplies(client, "[0 1 2]")
		client.Write(Accept(0), Accept(1), Accept(2), Detach(1, true))
		client.Until("", "detach")

		sendAcceptedReplies(service, address, 2, 10)
		consumeTemporary(client, address, "temporary-queue")
		wantReplies(client, "[3 4]")
	})
}

func TestEarlyReply_MeetsTheSelector(t *testing.T) {
	withTemporaryQueue(t, func(n *network, at *bubble.Router, client *Peer, service *topicSender, address string) {
		sendAcceptedReplies(service, address, 3, 10)
		a := Receiving("consumer", 1, address)
		a.Source.Capabilities, a.Source.Filter = []amqp.Symbol{"temporary-queue"}, filterSetOf(jmsSelectorCode, "k > 0")
		client.Write(a, Flow(1, 0, 10))
		synctest.Wait()
		wantReplies(client, "[1 2]")
		client.Write(Accept(0), Accept(1))
		wait(120)
		wantDrops(n, at, 0, 0)
		client.Write(Detach(0, true)) // the consumer stays
		wait(3)
		wantDrops(n, at, 1, 0)
	})
}

func TestEarlyReply_IsBoundedAndCountedIfUncollected(t *testing.T) {
	slow.UnderRace(t)
	withTemporaryQueue(t, func(n *network, at *bubble.Router, client *Peer, service *topicSender, address string) {
		const fit = 69 // into 1 MiB
		sendAcceptedReplies(service, address, fit, 15_000)
		for range 3 {
			sendReply(service, address, 15_000)
			wait(3)
			if outcomes := service.All("disposition"); len(outcomes) > 0 {
				n.T.Fatalf("a reply beyond the bound got %v", outcomes)
			}
			wait(4)
			service.Until("", fmt.Sprintf("disposition first=%d settled ~modified", service.sent-1))
		}
		client.Write(Detach(0, true))
		wait(3)
		wantDrops(n, at, fit, 0)
	})
}

func TestEarlyReply_BacklogOutlastsAGapBetweenConsumers(t *testing.T) {
	withTemporaryQueue(t, func(_ *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		client.Write(jmsConsumer(1, address, "temporary-queue"))
		wait(1)
		sendReply(service, address, 10)
		wait(10)
		client.Write(Detach(1, true))
		wait(3)
		consumeTemporary(client, address, "temporary-queue")
		wantReplies(client, "[0]")
	})
}

func TestEarlyReply_LargeOneWaitsForTheConsumer(t *testing.T) {
	withTemporaryQueue(t, func(n *network, _ *bubble.Router, client *Peer, service *topicSender, address string) {
		sendInFrames(service, address, 130<<10)
		wait(3)
		if outcomes := service.All("disposition"); len(outcomes) > 0 {
			n.T.Fatalf("the reply got %v", outcomes)
		}
		consumeTemporary(client, address, "temporary-queue")
		client.Until("", "transfer")
		service.Until("", "disposition first=0 settled state=accepted")
	})
}

func sendInFrames(service *topicSender, address string, size int) {
	m := &messaging.Message{Properties: &messaging.Properties{To: address}, Body: strings.Repeat("x", size)}
	var all []any
	f := Transfer(0, 0)
	for part := range slices.Chunk(orPanic(m.Append(nil)), 16_000) {
		all, f = append(all, With(More(f), part)), Next(0)
	}
	service.Write(append(all, f)...)
}

// Many requesters that never collect their replies leave the service most of its memory quota.
func TestEarlyReply_SparesTheServicesQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{MemoryLimit: 64 << 20})
		service := publishOn(r.Connect("service"), "")
		acceptsAll := func(address string) bool {
			for range 60 { // fewer than one queue keeps
				sendReply(service, address, 15_000)
				if len(service.All("disposition")) == 0 {
					return false
				}
			}
			return true
		}
		queues := 0
		for queues < 5 && acceptsAll(createTemporary(jmsClient(r, fmt.Sprint("client", queues)), "temporary-queue")) {
			queues++
		}
		if queues == 0 || queues == 5 {
			t.Errorf("%d queues were filled, want a sixteenth of the memory at most", queues)
		}
		living, address := requester(r, "living", 10, DefaultWindow)
		sendReply(service, address, 15_000)
		living.Until("the service goes on", "transfer")
	})
}
