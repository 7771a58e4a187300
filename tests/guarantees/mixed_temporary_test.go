package guarantees

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/raw"
)

// Beside all other traffic, services reply to the temporary queues of JMS clients, which settle nothing before the end: they may be
// blocked in their own sends. Each reply arrives once and in order, and is accepted.

// temporaries are those queues. They have random numbers of their own.
type temporaries struct {
	rng *rand.Rand
	all []*temporaryQueue
}

type temporaryQueue struct {
	description string
	began       time.Time
	sizes       []int
	received    []uint64
	accepted    int
	service     *transactor
	early       int // replies before the consumer attaches
	creator, in *link
	unsettled   []delivery
}

// replyToTemporaryQueue sometimes starts such a client and a service.
func (m *mixed) replyToTemporaryQueue() {
	all := &m.temporaries
	if all.rng == nil {
		all.rng = m.random("temporary")
	}
	rng, n := all.rng, len(all.all)
	if len(m.live) == 0 || rng.IntN(30) != 0 {
		return
	}
	q := &temporaryQueue{began: time.Now(), early: rng.IntN(3)}
	for range 4 {
		q.sizes = append(q.sizes, pick(rng, []int{8, 100, 100, 15_000, 40_000, 300 << 10}))
	}
	for i := range q.early {
		q.sizes[i] = min(q.sizes[i], 15_000) // below unboundBytes; see clients.md#requests-and-replies
	}
	clientAt, serviceAt, anonymous := pick(rng, m.live), pick(rng, m.live), rng.IntN(2) == 0
	q.description = fmt.Sprintf("replies of %v bytes from %s (anonymous %v) to a temporary queue at %s", q.sizes, serviceAt.ID, anonymous, clientAt.ID)
	all.all = append(all.all, q)
	m.logf("%s", q.description)

	a := amqptest.Sending("creator", 0, "")
	a.Target.Target.Dynamic, a.Target.Target.Capabilities = true, []amqp.Symbol{"temporary-queue"}
	client := m.dial(fmt.Sprint("requester", n), site{router: clientAt, jms: true, qpidJMS: true}, config.RoleNormal)
	q.creator = (&transactor{session: client.begin(0, false, sessionWindow)}).attach(a)
	m.after(2*m.propagation(), func() {
		if q.creator.target == nil || !slices.Contains(m.live, serviceAt) {
			client.close()
			return
		}
		target := q.creator.target.Address
		if anonymous {
			target = ""
		}
		q.service = &transactor{began: time.Now(), session: m.dial(fmt.Sprint("replier", n), site{router: serviceAt}, config.RoleNormal).begin(0, false, sessionWindow)}
		q.reply(q.service.attach(amqptest.Sending("replies", 0, target)))
		q.service.poll(m.run)
	})
}

func (q *temporaryQueue) consume() {
	a := amqptest.Receiving("replies", 1, q.creator.target.Address)
	a.Source.Capabilities = []amqp.Symbol{"temporary-queue"}
	q.in = q.creator.session.attach(a)
	q.in.onBytes = func(d delivery, payload []byte) {
		q.received, q.unsettled = append(q.received, raw.Number(payload)), append(q.unsettled, d)
	}
	q.in.onChange = func() {
		q.in.onChange = nil
		q.in.grant(1000, false)
	}
}

// reply sends the next reply when the last has its outcome, as a JMS service does.
func (q *temporaryQueue) reply(out *link) {
	if q.accepted == q.early {
		q.consume()
	}
	payload := raw.Numbered(raw.To(q.creator.target.Address), q.sizes[q.accepted], uint64(q.accepted+1))
	q.service.queue = append(q.service.queue, outgoing{link: out, payload: payload, onOutcome: func(s messaging.DeliveryState) {
		if s.Kind == messaging.StateAccepted {
			q.accepted++
		}
		if s.Kind == messaging.StateAccepted && q.accepted < len(q.sizes) {
			q.reply(out)
		} else {
			out.conn.close()
		}
	}})
}

func (m *mixed) checkTemporaryQueues() {
	for _, q := range m.temporaries.all {
		m.eventually(transactionPatience, func() bool { return q.service != nil && q.service.session.conn.closing || q.creator.conn.closing })
		m.eventually(timeout, func() bool { return len(q.received) >= q.accepted })
		complete := q.accepted == len(q.sizes) && slices.Equal(q.received, []uint64{1, 2, 3, 4})
		if !complete && !m.disrupted(q.began, q.began.Add(transactionPatience)) {
			m.violation("reply to a temporary queue", "%d accepted, %v received: %s", q.accepted, q.received, q.description)
		}
		for _, d := range q.unsettled {
			q.in.settle(d, messaging.Accepted)
		}
		q.creator.conn.close()
	}
}
