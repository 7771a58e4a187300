package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// Spring and Camel open a sender for each reply, and block until it has credit and an outcome.

// createTemporary has a JMS client create a temporary destination on handle 0, and returns its address.
func createTemporary(p *Peer, kind amqp.Symbol) string {
	a := Sending("creator", 0, "")
	a.Target.Target.Dynamic, a.Target.Target.Capabilities = true, []amqp.Symbol{kind}
	return p.Attach(a).Target.Target.Address
}

func consumeTemporary(p *Peer, address string, kind amqp.Symbol) {
	a := Receiving("consumer", 1, address)
	a.Source.Capabilities = []amqp.Symbol{kind}
	p.Write(a, Flow(1, 0, 10))
	synctest.Wait()
}

// wantReplyReleased sends the n-th reply of a service on the link with that handle.
func wantReplyReleased(service *Peer, n uint32) {
	service.T.Helper()
	service.Until("credit for the reply", fmt.Sprintf("flow handle=%d link-credit=250", n))
	service.Write(With(Transfer(n, n), Text("late")))
	service.Until("", fmt.Sprintf("disposition first=%d settled state=released", n))
}

func TestLateReply_IsReleased(t *testing.T) {
	for name, leave := range map[string]func(*Peer){
		"deletes its queue": func(p *Peer) { p.Write(Detach(1, true), Detach(0, true)) },
		"closes":            func(p *Peer) { p.Write(&frames.Close{}) },
		"crashes":           (*Peer).Drop,
	} {
		for _, kind := range []amqp.Symbol{"temporary-queue", "temporary-topic"} {
			t.Run(name+"/"+string(kind), func(t *testing.T) {
				ways(t, bubble.Options{}, func(n *network, from, to *bubble.Router) {
					client := jmsClient(to, "client")
					address := createTemporary(client, kind)
					consumeTemporary(client, address, kind)
					first := to.Sender("first", address) // after one message, the client looks like a polling consumer
					first.Write(With(Transfer(0, 0), Text("in time")))
					client.Until("", "transfer")
					client.Write(Accept(0))
					leave(client)
					for _, r := range []*bubble.Router{from, to} {
						service := r.Connect("service")
						service.Attach(Sending("reply", 0, address))
						wantReplyReleased(service, 0)
					}
				})
			})
		}
	}
}

// wantOutcomeFor sends one message to an address.
func wantOutcomeFor(service *topicSender, address, outcome string) {
	service.T.Helper()
	service.send(false, addressedTo(address)...)
	service.Until("", fmt.Sprintf("disposition first=%d settled state=%s", service.sent-1, outcome))
}

// replyWays is ways with both clients at interior routers too.
func replyWays(t *testing.T, test func(n *network, from, to *bubble.Router)) {
	ways(t, bubble.Options{}, test)
	for _, to := range []string{"A", "B"} {
		t.Run("A-"+to, bubbles(func(t *testing.T) {
			n := edgeNetwork(t, bubble.Options{})
			test(n, n.at("A"), n.at(to))
			n.Idle()
		}))
	}
}

func TestLateReply_OfQuarkusIsDiscarded(t *testing.T) {
	replyWays(t, func(n *network, from, to *bubble.Router) {
		client, address := requester(to, "client", 10, DefaultWindow)
		client.Drop()
		for _, target := range []string{"", address} {
			service := publishOn(quarkusClient(from), target)
			wantOutcomeFor(service, address, "accepted")
			service.send(false, addressedTo(address, address, address)...) // these ask for credit first
			wantFrames(service.Peer, "disposition state=released", 0)
			sendLarge(service, address, false)
			service.Until("", "disposition first=4 settled state=accepted")
			wantOutcomeFor(publishOn(from.Connect("other"+target), target), address, "released")
		}
		wantDrops(n, from, 0, 0)
		wantBalance(n, address, "received=12 discarded=10 released=2")
	})
}

// sendLarge sends a message in several frames. Like go-amqp, it says only in the last one that it is settled.
func sendLarge(s *topicSender, address string, settled bool) {
	const frameSize = 16000
	payload := messageFor(s.T, address, strings.Repeat("x", 2*frameSize))
	var all []any
	for part := range slices.Chunk(payload, frameSize) {
		f := Transfer(0, s.sent)
		f.More = len(part) == frameSize
		f.Settled, f.HasSettled = settled && !f.More, true
		all = append(all, With(f, part))
	}
	s.sent++
	s.Write(all...)
	wait(1)
}

func TestReplySettledInItsLastFrameCountsOnce(t *testing.T) {
	replyWays(t, func(_ *network, from, to *bubble.Router) { // which wants all counts back at zero
		client, address := requester(to, "client", 10, DefaultWindow)
		sendLarge(publishOn(from.Connect("service"), ""), address, true)
		client.Message("")
		client.Write(Accept(0))
	})
}

func TestLateReply_QuarkusHearsOfAnAddressThatMayReturn(t *testing.T) {
	replyWays(t, func(_ *network, from, to *bubble.Router) {
		atRouter, _, _ := strings.Cut(createTemporary(jmsClient(to, "client"), "temporary-topic"), "temp.")
		service := publishOn(quarkusClient(from), "")
		for range 3 {
			for _, address := range []string{atRouter + "temp.chosen", "nobody"} {
				wantOutcomeFor(service, address, "released")
			}
			wait(6)
		}
	})
}

func TestLateReply_QuarkusHearsALivingRequester(t *testing.T) {
	ways(t, bubble.Options{}, func(_ *network, from, to *bubble.Router) {
		client, address := requester(to, "client", 10, DefaultWindow)
		service := publishOn(quarkusClient(from), "")
		for i, outcome := range []messaging.DeliveryState{messaging.Released, messaging.Accepted, messaging.Released} {
			service.send(false, addressedTo(address)...)
			client.Until("", "transfer")
			client.Write(Settle(uint32(i), outcome))
			service.Until("", fmt.Sprintf("disposition first=%d settled state=%v", i, outcome.Kind))
			wait(6)
		}
	})
}

func TestLateReply_OfQuarkusOutlastsAnOutage(t *testing.T) {
	for _, c := range []struct{ client, service string }{{"B", "A"}, {"E", "A"}, {"A", "E"}} {
		t.Run(c.service+" to "+c.client, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
			trunk, uplink := m.Join("A", "B", 1), m.AddEdge(bubble.Options{}, "E").Join(m.Router("A"))
			m.Settle()
			client, address := requester(m.Router(c.client), "client", 10, DefaultWindow)
			service := publishOn(quarkusClient(m.Router(c.service)), "")
			trunk.Cut()
			uplink.Cut()
			for range 10 {
				wait(10)
				wantOutcomeFor(service, address, "released")
			}
			m.Join("A", "B", 1)
			m.Router("E").Join(m.Router("A"))
			m.Settle()
			service.send(false, addressedTo(address)...)
			client.Until("", "transfer")
		}))
	}
}

func TestLateReply_RouterIsGone(t *testing.T) {
	for _, c := range []struct{ client, service string }{{"B", "A"}, {"E", "A"}, {"A", "E"}} {
		t.Run(c.service+" to "+c.client, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
			trunk, uplink := m.Join("A", "B", 1), m.AddEdge(bubble.Options{}, "E").Join(m.Router("A"))
			m.Settle()
			_, address := requester(m.Router(c.client), "client", 10, DefaultWindow)
			trunk.Cut()
			uplink.Cut()
			wait(10)
			service := m.Router(c.service).Connect("service")
			service.Attach(Sending("first", 0, address))
			wait(4)
			service.WantIdle("the router may come back")
			wait(1)
			wantReplyReleased(service, 0)
			service.Write(Sending("second", 1, address))
			wantReplyReleased(service, 1)
		}))
	}
}

func TestLateReply_GoneRouterDoesNotShortenAnotherWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
		client, address := requester(m.Router("B"), "client", 10, DefaultWindow)
		service := m.Router("A").Connect("service")
		service.Attach(Sending("gone", 0, "_topo/0/C/temp.AAAAAAAAAAAAAAA"))
		wait(5)
		wantReplyReleased(service, 0)
		service.Attach(Sending("living", 1, address))
		service.WantIdle("B may yet connect")
		m.Line()
		service.Until("", "flow handle=1 link-credit=250")
		service.Write(With(Transfer(1, 1), Text("reply")))
		client.Until("", "transfer")
	})
}

func TestReplyAddressesEndWithTheirClients(t *testing.T) {
	ways(t, bubble.Options{}, func(n *network, from, to *bubble.Router) {
		addresses := func() (sum int) {
			wait(5)
			for _, r := range n.Routers() {
				sum += r.Inside().Shared.Table.Len()
			}
			return sum
		}
		before := addresses()
		for _, anonymous := range []bool{false, true} {
			client, address := requester(to, "client", 10, DefaultWindow)
			target := address
			if anonymous {
				target = ""
			}
			service := publishOn(from.Connect("service"), target)
			service.send(true, addressedTo(address)...)
			client.Until("", "transfer")
			client.Drop()
			service.Drop()
		}
		if after := addresses(); after != before {
			n.T.Errorf("the routers have %d addresses, want the %d from before", after, before)
		}
	})
}
