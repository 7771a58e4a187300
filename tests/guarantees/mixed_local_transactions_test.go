package guarantees

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// Beside all other traffic, one client sends to an ordinary address in a transaction, and another receives from it in
// transactions, the first of which it rolls back. The broker coordinates in runs that have one for it, and the routers in the
// others. A message that was rolled back is never received, and one that was committed is received in a transaction that commits.

// transfers are those of a run. They have addresses and random numbers of their own.
type transfers struct {
	rng *rand.Rand
	all []*transfer
}

type transfer struct {
	description string
	ending      string // commit, rollback or crash
	messages    int
	sender      *transactor
	receiver    *transactor
	seen        map[uint64]int  // deliveries, by message
	committing  map[uint64]bool // the receiver has asked to commit them
}

// newTransactor connects a client with a coordinator link, and one other.
func (m *mixed) newTransactor(name string, at *bubble.Router, a *frames.Attach) (x *transactor, coordinator, other *link) {
	x = &transactor{name: name, began: time.Now()}
	x.session = m.dial(name, site{router: at}, config.RoleNormal).begin(0, false, sessionWindow)
	coordinator = x.attach(coordinatorAttach())
	coordinator.mayBeUnrouted = m.bank.conn != nil && m.disruptedBetween(x.began, x.began, at.ID, "A")
	return x, coordinator, x.attach(a)
}

// declare has then called with the id of a new transaction.
func (x *transactor) declare(coordinator *link, then func(id string)) {
	x.queue = append(x.queue, outgoing{link: coordinator, payload: []byte(declare), onOutcome: func(s messaging.DeliveryState) {
		if s.Kind == messaging.StateDeclared {
			id, _ := txnID(s.Raw)
			then(id)
		}
	}})
}

func transactional(id string, outcome messaging.DeliveryState) messaging.DeliveryState {
	w := encoding.BeginComposite(nil, encoding.DescTransactionalState)
	w.Binary([]byte(id))
	w.Raw(messaging.AppendDeliveryState(nil, outcome))
	return messaging.DeliveryState{Kind: messaging.StateTransactional, Raw: w.End()}
}

// sendInTransaction has a new client on the session send n messages of the ledger r, and then end the transaction. The outcome of a
// commit becomes that of the messages.
func (r *run) sendInTransaction(s *session, target string, t *template, n int, rollback bool) (list []*message) {
	x := &transactor{name: s.conn.name, began: time.Now(), session: s}
	coordinator := x.attach(coordinatorAttach())
	from := &sender{link: x.attach(amqptest.Sending(x.name+".transacted", 1, target))}
	for range n {
		m := &message{number: len(r.messages) + 1, template: t, sender: from, sentAt: time.Now(), complete: true}
		r.messages, list = append(r.messages, m), append(list, m)
	}
	x.declare(coordinator, func(id string) {
		for _, m := range list {
			x.queue = append(x.queue, outgoing{
				link: from.link, state: transactional(id, messaging.DeliveryState{}), payload: m.appendRange(nil, 0, m.length()),
				onOutcome: func(messaging.DeliveryState) {},
			})
		}
		x.queue = append(x.queue, outgoing{
			link: coordinator, payload: described(amqpValue, encoding.DescDischarge, id, rollback), onOutcome: func(answer messaging.DeliveryState) {
				for _, m := range list {
					if !rollback {
						m.hasOutcome, m.outcome, m.outcomeRaw, m.outcomeAt = true, answer.Kind, bytes.Clone(answer.Raw), time.Now()
					}
				}
				s.conn.close()
			},
		})
	})
	x.poll(s.conn.run)
	return list
}

// transferInTransactions sometimes starts such a pair of clients.
func (m *mixed) transferInTransactions() {
	all := &m.transfers
	if all.rng == nil {
		all.rng = m.random("local transactions")
	}
	rng := all.rng
	if len(m.live) == 0 || rng.IntN(16) != 0 {
		return
	}
	n := len(all.all)
	address := fmt.Sprint(pick(rng, []string{jobs, jobs, topic}), "/transfer", n)
	from, to, target, size := pick(rng, m.live), pick(rng, m.live), pick(rng, []string{address, ""}), pick(rng, []int{100, 100, 30_000})
	t := &transfer{
		ending: pick(rng, []string{"commit", "commit", "commit", "rollback", "crash"}), messages: 1 + rng.IntN(4),
		seen: map[uint64]int{}, committing: map[uint64]bool{},
	}
	t.description = fmt.Sprintf("%d messages of %d bytes to %s by target %q, from %s to %s, and a %s", t.messages, size, address, target, from.ID, to.ID, t.ending)
	all.all = append(all.all, t)
	m.logf("in transactions: %s", t.description)

	var receiving, in, sending, out *link
	t.receiver, receiving, in = m.newTransactor(fmt.Sprint("transactedReceiver", n), to, amqptest.Receiving("in", 1, address))
	t.receive(receiving, in)
	t.sender, sending, out = m.newTransactor(fmt.Sprint("transactedSender", n), from, amqptest.Sending("out", 1, target))
	t.receiver.poll(m.run)
	t.sender.poll(m.run)
	m.after(2*m.propagation(), func() { t.send(sending, out, address, size) })
}

func (t *transfer) send(coordinator, out *link, address string, size int) {
	x := t.sender
	x.declare(coordinator, func(id string) {
		for i := range t.messages {
			x.queue = append(x.queue, outgoing{
				link: out, state: transactional(id, messaging.DeliveryState{}), payload: raw.Numbered(raw.To(address), size, uint64(i+1)),
				onOutcome: func(messaging.DeliveryState) {},
			})
		}
		last := outgoing{link: coordinator, onOutcome: func(s messaging.DeliveryState) {
			x.answer = s.Kind
			x.session.conn.close()
			t.receiver.session.conn.close()
		}}
		if t.ending != "crash" {
			last.payload = described(amqpValue, encoding.DescDischarge, id, t.ending == "rollback")
		}
		x.queue = append(x.queue, last)
	})
}

// receive takes as many messages in each transaction as the sender has.
func (t *transfer) receive(coordinator, in *link) {
	x, rollback := t.receiver, true
	var id string
	var taken []uint64
	next := func() {
		x.declare(coordinator, func(declared string) {
			id, taken = declared, nil
			in.grant(t.messages, false)
		})
	}
	in.onBytes = func(d delivery, payload []byte) {
		taken = append(taken, raw.Number(payload))
		t.seen[raw.Number(payload)]++
		if in.settle(d, transactional(id, messaging.Accepted)); len(taken) < t.messages {
			return
		}
		for _, number := range taken {
			t.committing[number] = t.committing[number] || !rollback
		}
		x.queue = append(x.queue, outgoing{
			link: coordinator, payload: described(amqpValue, encoding.DescDischarge, id, rollback), onOutcome: func(messaging.DeliveryState) { next() },
		})
		rollback = false
	}
	// An edge router may answer the attach of a subscription after the declare, and only an open link can give credit.
	in.onChange = func() {
		if in.open() {
			in.onChange = nil
			next()
		}
	}
}

func (m *mixed) checkTransfers() {
	for _, t := range m.transfers.all {
		m.eventually(transactionPatience+time.Second, func() bool { return t.sender.session.conn.closing && t.receiver.session.conn.closing })
		began, end := t.sender.began, t.sender.began.Add(transactionPatience)
		// After a stall the receiver may be unknown still.
		faulty := m.disrupted(began, end) || slices.ContainsFunc(m.network.stalls, func(p *period) bool { return p.overlaps(began, end) })
		switch {
		case t.ending != "commit" && len(t.seen) > 0:
			m.violation("received without a commit", "%s", t.description)
		case t.ending != "crash" && t.sender.answer != messaging.StateAccepted && !faulty:
			m.violation("discharge failed without a fault", "it was %v: %s; received %v", t.sender.answer, t.description, t.seen)
		case t.ending == "commit" && t.sender.answer == messaging.StateAccepted:
			for i := range uint64(t.messages) {
				if !t.committing[i+1] || t.seen[i+1] != 2 && !faulty {
					m.violation("committed and not received", "message %d came %d times, want twice: %s", i+1, t.seen[i+1], t.description)
				}
			}
		}
	}
}
