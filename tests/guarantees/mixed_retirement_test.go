package guarantees

import (
	"fmt"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/raw"
)

// Other clients of the bank open a receiver on its waypoint before their coordinator, and so share the auto-link. Each accepts one
// message in a transaction. The bank removes that message if the transaction is committed, and only then.

// serveVault gives the auto-link a new message for each credit. Numbers are not used again, whatever the outcome.
func (b *bank) serveVault(r *run, l *link) {
	l.next = func() *message {
		b.served++
		return &message{template: newTemplate(nil, 100), number: b.served}
	}
	l.onOutcome = func(m *message, s messaging.DeliveryState) {
		if s.Kind == messaging.StateAccepted {
			r.violation("accepted outside of its transaction", "%s", withdrawal(uint64(m.number)))
		}
		if s.Kind != messaging.StateTransactional {
			return
		}
		id, _ := txnID(s.Raw)
		if _, open := b.open[id]; !open {
			r.violation("unknown transaction at the broker", "%q, in an outcome", id)
			return
		}
		b.open[id] = append(b.open[id], withdrawal(uint64(m.number)))
	}
}

func withdrawal(number uint64) string { return fmt.Sprint("withdrawal/", number) }

// withdraw sometimes starts such a client.
func (m *mixed) withdraw() {
	b := &m.bank
	if b.rng == nil || len(m.live) == 0 || b.rng.IntN(12) != 0 {
		return
	}
	x := &transactor{name: fmt.Sprint("transactor", len(b.clients)), began: time.Now(), ending: pick(b.rng, []string{"commit", "commit", "rollback", "crash"})}
	b.clients = append(b.clients, x)
	at := pick(b.rng, m.live)
	m.logf("%s at %s receives a message before a %s", x.name, at.ID, x.ending)
	x.session = m.dial(x.name, site{router: at}, config.RoleNormal).begin(0, false, sessionWindow)
	in := x.attach(amqptest.Receiving("early", 1, bankWaypoint))
	coordinator := x.attach(coordinatorAttach())
	x.declare(coordinator, func(id string) {
		in.onBytes = func(d delivery, payload []byte) {
			x.work = []string{withdrawal(raw.Number(payload))}
			in.settle(d, transactional(id, messaging.Accepted))
			x.discharge(coordinator, id)
		}
		in.grant(1, false)
	})
	x.poll(m.run)
}

func coordinatorAttach() *frames.Attach {
	a := amqptest.Sending("coordinator", 0, "")
	a.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
	return a
}
