package guarantees

import (
	"fmt"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
)

// fleetGetsCommands sends one message to each of many quiet addresses, whose receivers share a session. The session's window
// admits only a few. The others wait in their links, where they must expire although nothing else happens at their addresses.
func (m *mixed) fleetGetsCommands() {
	const window = 4
	devices := 40
	if m.greedy {
		devices = 8 // the router is near its limit of addresses, and admits only a few for each connection
	}
	p := m.startProbe("commands to quiet addresses arrive or expire", 2)
	if p == nil {
		return
	}
	ttl := pick(m.rng, []time.Duration{3 * time.Second, 12 * time.Second})
	gateway := p.connect(p.sites[1]).conn.begin(1, false, window)
	var addresses []string
	for i := range devices {
		addresses = append(addresses, fmt.Sprint(jobs, "/device", len(m.probes), ".", i))
		p.receiveOn(gateway, addresses[i], 10)
	}
	service := p.connect(p.sites[0])
	p.later(func() {
		gateway.throttled = true
		out := p.ledger.senderOn(p.attach(service, amqptest.Sending("", 0, "")))
		for _, to := range addresses {
			out.enqueue(1, traits{target: to, ttl: ttl}.template(100, true))
		}
	})
	p.await(func() bool {
		hasNoOutcome := func(msg *message) bool { return msg.outcome == messaging.StateNone }
		return len(p.ledger.messages) == devices && !slices.ContainsFunc(p.ledger.messages, hasNoOutcome)
	})
}
