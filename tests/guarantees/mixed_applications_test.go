package guarantees

import (
	"bytes"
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

// replySettlesLast sends a large reply as go-amqp does a pre-settled one. checkIdle then wants its link's count at zero.
func (m *mixed) replySettlesLast() {
	p := m.startProbe("a reply that is settled in its last frame counts once", 2)
	if p == nil {
		return
	}
	requester := p.receive(p.sites[0], "", 10)
	out := p.ledger.senderOn(p.attach(p.connect(p.sites[1]), amqptest.Sending("", 0, "")))
	out.presettled, out.settlesLast = true, true
	p.conns = p.conns[:1] // the service stays
	p.later(func() { sendTo(out, 1, 30_000, cmp.Or(requester.source, new(messaging.Source)).Address) })
	p.await(func() bool { return len(requester.received) == 1 })
}

// workerReopensItsLink has a worker that was busy for long replace its link, too quickly for the mesh to notice.
func (m *mixed) workerReopensItsLink() {
	p := m.startProbe("jobs do not wait for a worker that has reopened its link", 2)
	if p == nil {
		return
	}
	address, client := fmt.Sprint(jobs, "/reopened", len(m.probes)), p.connect(p.sites[0])
	busy, inTime := p.receive(p.sites[1], address, 0), false
	p.later(func() {
		out := p.send(client, address, 5)
		m.after(7*time.Second, func() {
			busy.detach()
			p.receiveOn(busy.session, address, 5)
			p.later(func() { inTime = !out.waiting() }) // accepted, or released in the gap
		})
	})
	p.await(func() bool { return inTime })
}

// commitFindsNoReceiver sends in a transaction of either kind to an address that gives credit without a receiver.
func (m *mixed) commitFindsNoReceiver() {
	p := m.startProbe("a commit without a receiver is rolled back", 1)
	if p == nil {
		return
	}
	p.sites = append(p.sites, site{router: m.routers[0]}) // of the broker
	address, rolledBack := fmt.Sprint(failFast, "/commit", len(m.probes)), false
	target := pick(m.rng, []string{address, ""})
	x, coordinator, out := m.newTransactor(fmt.Sprint("probe", len(m.conns)), p.sites[0].router, amqptest.Sending("out", 1, target))
	p.conns = append(p.conns, x.session.conn)
	x.declare(coordinator, func(id string) {
		x.queue = append(x.queue, outgoing{
			link: out, state: transactional(id, messaging.DeliveryState{}), payload: raw.Numbered(raw.To(address), 100, 1),
			onOutcome: func(messaging.DeliveryState) {},
		}, outgoing{
			link: coordinator, payload: described(amqpValue, encoding.DescDischarge, id, false),
			onOutcome: func(s messaging.DeliveryState) {
				rolledBack = bytes.Contains(s.Raw, []byte(amqp.CondTransactionRollback))
			},
		})
	})
	x.poll(m.run)
	p.await(func() bool { return rolledBack })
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
	other, otherClient := address+"-unchanged", p.connect(p.sites[1])
	p.receiveOn(old.session, other, 0)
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
		func() {
			p.send(oldClient, address, 1)
			p.send(otherClient, other, 1) // waits for the receiver to reconnect
		},
		func() { run("stop") },
		func() {
			p.send(client, address, 1) // waits for the resume
			run("switch")
			m.after(time.Second, func() {
				p.receiveOn(server, address, 10)
				p.receiveOn(server, other, 10)
			})
		},
		func() { m.after(time.Second, func() { run("resume") }) },
	)
	p.await(func() bool {
		return old.conn.closing && len(old.received) == 1 && p.outcomesAre(messaging.StateAccepted, messaging.StateAccepted, messaging.StateAccepted)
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
