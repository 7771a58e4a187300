package guarantees

import (
	"cmp"
	"fmt"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/raw"
)

// These probes are what application frameworks do on an ordinary day.

// inSteps runs each step when all routers know of the one before.
func (p *probe) inSteps(steps ...func()) {
	if len(steps) > 0 {
		p.later(func() {
			steps[0]()
			p.inSteps(steps[1:]...)
		})
	}
}

// quarkusRepliesLate has a Quarkus service reply to a requester that has gone.
func (m *mixed) quarkusRepliesLate() {
	p := m.startProbe("Quarkus does not repeat a late reply forever", 2)
	if p == nil {
		return
	}
	p.sites[1].quarkus = true
	requester, service := p.receive(p.sites[0], "", 10), p.connect(p.sites[1])
	reply := func() { p.send(service, cmp.Or(requester.source, new(messaging.Source)).Address, 1) }
	p.inSteps(requester.close, reply)
	p.await(func() bool { return p.outcomesAre(messaging.StateAccepted) })
}

// requestFailsFast sends to an address with withoutReceiver: release, before and after its service has come.
func (m *mixed) requestFailsFast() {
	p := m.startProbe("a request without a service is released", 2)
	if p == nil {
		return
	}
	address, client, server := fmt.Sprint(failFast, "/probe", len(m.probes)), p.connect(p.sites[0]), p.connect(p.sites[1])
	ask := func() { p.send(client, address, 1) }
	p.inSteps(ask, func() { p.receiveOn(server, address, 10) }, ask)
	p.await(func() bool { return p.outcomesAre(messaging.StateReleased, messaging.StateAccepted) })
}

// producerAsksForDelay sends a scheduled and a plain message to an address without a broker.
func (m *mixed) producerAsksForDelay() {
	p := m.startProbe("a scheduled message is not delivered early", 2)
	if p == nil {
		return
	}
	address, a := fmt.Sprint(jobs, "/delay", len(m.probes)), amqptest.Sending("", 0, "")
	a.DesiredCapabilities = []amqp.Symbol{"DELAYED_DELIVERY"}
	in, out := p.receive(p.sites[0], address, 10), p.ledger.senderOn(p.attach(p.connect(p.sites[1]), a))
	scheduled := raw.To(address)
	scheduled.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-delivery-delay"), Value: int64(60_000)}}
	p.later(func() {
		out.enqueue(1, newTemplate(scheduled, 100))
		sendTo(out, 1, 100, address)
	})
	p.await(func() bool {
		return p.outcomesAre(messaging.StateRejected, messaging.StateAccepted) && len(in.received) == 1
	})
}

// operatorReattaches takes all routers through "sluice manage reattach" for an address in use.
func (m *mixed) operatorReattaches() {
	p := m.startProbe("a reattach disconnects the receiver, and loses nothing", 2)
	if p == nil {
		return
	}
	address := fmt.Sprint(jobs, "/reattach", len(m.probes))
	old, oldClient := p.receive(p.sites[0], address, 10), p.connect(p.sites[1])
	old.conn.expectsHangUp, oldClient.conn.expectsHangUp = true, true
	server, client := p.connect(p.sites[0]), p.connect(p.sites[1])
	var operators []func(step, address string)
	for _, r := range m.live {
		p.sites = append(p.sites, site{router: r})
		operators = append(operators, p.operatorAt(site{router: r}))
	}
	run := func(step string) {
		for _, request := range operators {
			request(step, address)
		}
	}
	p.inSteps(
		func() { p.send(oldClient, address, 1) },
		func() { run("stop") },
		func() {
			p.send(client, address, 1) // waits for the resume
			run("switch")
			m.after(time.Second, func() { p.receiveOn(server, address, 10) })
		},
		func() { m.after(time.Second, func() { run("resume") }) },
	)
	p.await(func() bool {
		return old.conn.closing && len(old.received) == 1 && p.outcomesAre(messaging.StateAccepted, messaging.StateAccepted)
	})
}

// operatorAt returns a function that requests a step of a reattach from one router.
func (p *probe) operatorAt(at site) func(step, address string) {
	replies := p.receive(at, "", 10)
	replies.onBytes = func(d delivery, _ []byte) { replies.settle(d, messaging.Accepted) }
	x := &transactor{began: time.Now(), session: replies.session}
	requests := x.attach(amqptest.Sending("requests", 1, "$management"))
	x.poll(p.m.run)
	return func(step, address string) {
		request := &messaging.Message{
			Properties: &messaging.Properties{ReplyTo: cmp.Or(replies.source, new(messaging.Source)).Address},
			ApplicationProperties: encoding.Map{
				{Key: "operation", Value: "REATTACH"}, {Key: "type", Value: "router.address"}, {Key: "step", Value: step},
			},
			Body: []any{address},
		}
		payload, err := request.Append(nil)
		if err != nil {
			p.m.Error(err)
		}
		x.queue = append(x.queue, outgoing{link: requests, payload: payload, onOutcome: func(messaging.DeliveryState) {}})
	}
}
