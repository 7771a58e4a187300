package guarantees

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/raw"
)

// Beside all other traffic, a client sends twice its session window in large messages to a receiver that gives no credit.
// Small messages on another link of the session must arrive meanwhile, and all large ones afterwards.

const (
	siblingMessages = 4
	// siblingStall is how long the receiver gives no credit.
	siblingStall = 12 * time.Second
)

type siblings struct {
	rng         *rand.Rand // nil in runs without them
	description string
	began       time.Time
	sender      *transactor
	large       int // messages
	accepted    int
	overQuota   bool // the stalled frames may not fit into the memory quota, and then hold the session

	stalled, flowing *numberedReceiver
	passed           int // small messages, when the stall ended
}

type numberedReceiver struct {
	*link
	numbers []uint64
}

func (m *mixed) numberedReceiver(name string, at site, credit int) *numberedReceiver {
	in := &numberedReceiver{link: m.attach(at, amqptest.Receiving(name, 0, name))}
	in.onBytes = func(d delivery, payload []byte) {
		in.numbers = append(in.numbers, raw.Number(payload))
		in.settle(d, messaging.Accepted)
	}
	in.onChange = func() {
		in.onChange = nil
		in.grant(credit, false)
	}
	return in
}

// stallOneSibling starts those clients at some time of the run.
func (m *mixed) stallOneSibling() {
	s := &m.siblings
	if s.rng == nil || s.sender != nil || len(m.live) == 0 || s.rng.IntN(10) != 0 {
		return
	}
	from, stalledAt, flowingAt := pick(s.rng, m.live), pick(s.rng, m.live), pick(s.rng, m.live)
	size := pick(s.rng, []int{60_000, 160 << 10, 1 << 20})
	s.began, s.large = time.Now(), 2*int(m.options("").Limits.SessionBytes)/size+2
	s.description = fmt.Sprintf("%d messages of %d bytes from %s stall at %s, and their sibling link leads to %s", s.large, size, from.ID, stalledAt.ID, flowingAt.ID)
	m.logf("%s", s.description)
	s.stalled = m.numberedReceiver("stalled", site{router: stalledAt}, 0)
	s.flowing = m.numberedReceiver("flowing", site{router: flowingAt}, siblingMessages)
	s.sender = &transactor{began: time.Now(), session: m.dial("siblings", site{router: from}, config.RoleNormal).begin(0, false, sessionWindow)}
	s.enqueue(s.sender.attach(amqptest.Sending("stalled", 0, "stalled")), s.large, size)
	s.enqueue(s.sender.attach(amqptest.Sending("flowing", 1, "flowing")), siblingMessages, 100)
	s.sender.poll(m.run)
	m.after(siblingStall, func() {
		s.overQuota = int64(s.large*size) > from.Memory().Share()/4
		s.passed = len(s.flowing.numbers)
		s.stalled.grant(s.large, false)
	})
}

func (s *siblings) enqueue(l *link, n, size int) {
	for i := range n {
		s.sender.queue = append(s.sender.queue, outgoing{link: l, payload: raw.Numbered(new(messaging.Message), size, uint64(i)), onOutcome: func(o messaging.DeliveryState) {
			if o.Kind == messaging.StateAccepted {
				s.accepted++
				s.sender.renewed = time.Now() // a long path that is throttled for memory takes minutes for all
			}
		}})
	}
}

func (m *mixed) checkSiblings() {
	s := &m.siblings
	if s.sender == nil {
		return
	}
	all := s.large + siblingMessages
	m.eventually(time.Duration(all)*transactionPatience, func() bool { return s.accepted == all || s.sender.session.conn.closing })
	switch got := s.stalled.numbers; {
	case m.disrupted(s.began, s.began.Add(transactionPatience)):
	case s.passed != siblingMessages && !s.overQuota:
		m.violation("sibling of a stalled link", "%d messages have arrived: %s", s.passed, s.description)
	case s.accepted != all || len(got) != s.large || !slices.IsSorted(got):
		m.violation("end of a stall", "%d accepted, %v received: %s", s.accepted, got, s.description)
	}
	s.sender.session.conn.close()
	s.stalled.close()
	s.flowing.close()
}
