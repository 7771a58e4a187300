package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// These are links as Qpid JMS attaches them.

// temporaryQueue makes a temporary queue, and begins to receive from it. The first link of the client only makes it.
func temporaryQueue(p *Peer) (address string) {
	made := Sending("qpid-jms:temp-queue-creator:ID:1", 0, "")
	made.Target.Target.Dynamic, made.Target.Target.HasAddress = true, false
	made.Target.Target.ExpiryPolicy = "link-detach"
	made.Target.Target.Capabilities = []amqp.Symbol{"temporary-queue"}
	address = p.Attach(made).Target.Target.Address
	p.Want("the queue takes replies", "flow handle=0 link-credit=250")
	p.Attach(jmsConsumer(1, address, "temporary-queue"))
	p.Write(Flow(1, 0, 1000))
	return address
}

func jmsConsumer(handle uint32, address string, kind amqp.Symbol) *frames.Attach {
	a := Receiving("qpid-jms:receiver:"+address, handle, address)
	a.Source.ExpiryPolicy, a.Source.Capabilities = "link-detach", []amqp.Symbol{kind}
	return a
}

// A reply finds a temporary queue at once, also at a router that has not heard of any new address.
func TestJMS_ReplyToTemporaryQueueAcrossMesh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		service := m.Router("C").Connect("service")
		service.Attach(Sending("replies", 0, ""))
		service.Want("", "flow")
		client := m.Router("A").Connect("client")
		reply(t, service, temporaryQueue(client), 0, false)
		client.Until("the reply", "transfer handle=1")
		client.Write(Accept(0))
		service.Until("", "disposition first=0 settled state=accepted")
	})
}

// Whoever may ask for addresses for replies may have temporary queues. Those of others are not his.
func TestJMS_TemporaryQueueNeedsNoRuleOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := policed(t, func(g *config.Group) { g.AllowDynamicSource = true })
		client := r.Connect("client")
		address := temporaryQueue(client)
		client.WantIdle("the client may receive there")
		other := r.Connect("other")
		other.Write(jmsConsumer(0, address, "temporary-queue"))
		other.Until("these are the replies of another client", "detach closed ~condition=amqp:unauthorized-access")
	})
}

// Each receiver of a temporary topic gets all messages, those of a temporary queue share them.
func TestJMS_TemporaryTopicHasManyReceivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		client := m.Router("A").Connect("client")
		made := Sending("qpid-jms:temp-topic-creator:ID:1", 0, "")
		made.Target.Target.Dynamic, made.Target.Target.Capabilities = true, []amqp.Symbol{"temporary-topic"}
		address := client.Attach(made).Target.Target.Address
		for handle := range uint32(2) {
			a := jmsConsumer(1+handle, address, "temporary-topic")
			a.Name = fmt.Sprint("receiver ", handle)
			client.Write(a, Flow(1+handle, 0, 1000))
		}
		client.Until("", "attach handle=2")
		sender := m.Router("B").Connect("sender")
		sender.Attach(Sending("any", 0, ""))
		sender.Want("", "flow")
		reply(t, sender, address, 0, true)
		synctest.Wait()
		if got := len(client.All("transfer")); got != 2 {
			t.Errorf("2 receivers got %d copies", got)
		}
	})
}

// Qpid JMS does not look at the source that the router answers with. If the router accepted what it cannot do, messages
// would be lost without a word.
func TestJMS_WhatTheRouterCannotDoIsRefused(t *testing.T) {
	selector := func(descriptor any) []byte {
		b, err := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("jms-selector"), Value: encoding.Described{Descriptor: descriptor, Value: "colour = 'red'"}}})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	bySubject := orPanic(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("f"), Value: encoding.Described{
		Descriptor: amqp.Symbol("amqp:properties-filter"), Value: encoding.Map{{Key: amqp.Symbol("subject"), Value: "red"}},
	}}}))
	durable := &messaging.Source{Address: "all", Durable: 2, ExpiryPolicy: "never", DistributionMode: "copy", Capabilities: []amqp.Symbol{"topic"}}
	for name, c := range map[string]struct {
		source *messaging.Source
		want   string // part of the refusal; empty if the router can do it
	}{
		"durable subscription":  {durable, ""},
		"end of a subscription": {nil, `amqp:not-found`},
		"selector":              {&messaging.Source{Address: "one", Filter: selector(uint64(0x468C00000004))}, `does not support the selector "colour = 'red'"`},
		"selector by name":      {&messaging.Source{Address: "one", Filter: selector(amqp.Symbol("apache.org:selector-filter:string"))}, `does not support the selector "colour = 'red'"`},
		"SQL filter":            {&messaging.Source{Address: "one", Filter: selector(amqp.Symbol("amqp:sql-filter"))}, `does not support the SQL filter "colour = 'red'"`},
		"properties filter":     {&messaging.Source{Address: "one", Filter: bySubject}, `does not support the properties filter on a balanced address`},
		"no-local at a queue":   {&messaging.Source{Address: "one", Filter: selector(uint64(0x468C00000003))}, ""},
		"queue browser":         {&messaging.Source{Address: "one", DistributionMode: "copy"}, `does not support queue browsers`},
		"copies for all":        {&messaging.Source{Address: "all", DistributionMode: "copy"}, ""},
		"other filter":          {&messaging.Source{Address: "all", Filter: selector(uint64(0x468C00000003))}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast}}})
				p := r.Connect("client")
				a := Receiving("client:subscription", 0, "")
				a.Source = c.source
				p.Write(a)
				p.Want("", "attach")
				if c.want == "" {
					p.WantIdle("the router can do this")
					return
				}
				if f := p.Want("", "detach closed"); !strings.Contains(strings.ReplaceAll(f.Text, `\"`, `"`), c.want) {
					t.Errorf("%s: want %s", f.Text, c.want)
				}
			})
		})
	}
}

func TestJMS_EmptyAndIgnoredSelectorsAreAccepted(t *testing.T) {
	for selector, ignore := range map[any]bool{"": false, " \t": false, nil: false, "colour = 'red'": true} {
		filter, err := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("jms-selector"), Value: encoding.Described{Descriptor: uint64(0x468C00000004), Value: selector}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, source := range []messaging.Source{{Address: "one"}, {Address: "all"}, {Dynamic: true}} {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{
					Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast}},
					Configure: func(c *config.Config) { c.Router.IgnoreSelectors = ignore },
				})
				p := r.Connect("client")
				a := Receiving("receiver", 0, "")
				source.Filter, a.Source = filter, &source
				p.Write(a)
				p.Want("", "attach")
				p.WantIdle("the link stays attached")
			})
		}
	}
}
