package guarantees

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// In runs with a link route, JMS clients send persistent messages to the second broker, as Qpid JMS does with a failover URL: one
// at a time, and again after a lost connection. Whatever fails, none sees a detach or another outcome than accepted, and the broker gets
// every message. A JMS client without a routed link stays connected.

// ledger is the prefix of their route, which every router has, as the manual asks.
const ledger = "ledger"

func ledgerRoute(routerID string) config.LinkRoute {
	route := config.LinkRoute{Prefix: ledger, Direction: "in"}
	if routerID == "A" {
		route.ContainerID = bankID
	}
	return route
}

// recovery is those clients. They have random numbers of their own.
type recovery struct {
	rng        *rand.Rand
	senders    []*jmsSender
	bystanders []*link
}

type jmsSender struct {
	name, target string
	messages     int
	accepted     int
	attempts     map[int]int // by message
	waiting      bool        // for the outcome of a message

	peer *transactor // its present connection
	link *link
}

// connectJMS connects a JMS client with one sending link.
func (m *mixed) connectJMS(name string, at *bubble.Router, target string) *link {
	c := m.dial(name, site{router: at}, config.RoleNormal, "sole-connection-for-container")
	l := c.begin(0, false, sessionWindow).attach(amqptest.Sending(name, 0, target))
	l.presettled, l.next = false, func() *message { return nil }
	return l
}

// sendWithFailover sometimes starts such a client, and a bystander.
func (m *mixed) sendWithFailover() {
	r := &m.recovery
	if r.rng == nil {
		r.rng = rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(m.String()))), 5))
	}
	if m.bank.conn == nil || len(m.live) == 0 || r.rng.IntN(12) != 0 {
		return
	}
	s := &jmsSender{name: fmt.Sprint("jmsSender", len(r.senders)), target: pick(r.rng, []string{ledger, ""}), messages: 10, attempts: map[int]int{}}
	r.senders = append(r.senders, s)
	r.bystanders = append(r.bystanders, m.connectJMS("beside-"+s.name, pick(r.rng, m.live), ""))
	s.poll(m)
}

// poll reconnects, or sends the next message.
func (s *jmsSender) poll(m *mixed) {
	connected := s.link != nil && !s.link.conn.closing
	switch {
	case s.accepted == s.messages || m.Failed():
		if connected {
			s.link.close()
		}
		return
	case !connected && len(m.live) > 0:
		s.connect(m, pick(m.recovery.rng, m.live))
	case !connected:
	case s.link.ended && slices.Contains(m.live, s.link.conn.router):
		m.violation("JMS link detached", "%s by target %q", s.name, s.target)
		s.link.conn.close()
	case !s.waiting:
		s.send(m)
	}
	m.after(300*time.Millisecond, func() { s.poll(m) })
}

func (s *jmsSender) connect(m *mixed, at *bubble.Router) {
	m.logf("%s connects to %s, with the target %q", s.name, at.ID, s.target)
	l, outcomes := m.connectJMS(s.name, at, s.target), map[*message]func(messaging.DeliveryState){}
	l.onOutcome = func(key *message, outcome messaging.DeliveryState) { outcomes[key](outcome) }
	s.link, s.waiting = l, false
	s.peer = &transactor{session: l.session, expect: map[*link]map[*message]func(messaging.DeliveryState){l: outcomes}}
}

func (s *jmsSender) send(m *mixed) {
	message := raw.To(ledger)
	message.Header, message.Body = &messaging.Header{Durable: true}, fmt.Sprintf("%s/%d\x00", s.name, s.accepted)
	payload, err := message.Append(nil)
	if err != nil {
		m.Fatal(err)
	}
	s.peer.queue = []outgoing{{link: s.link, payload: payload, onOutcome: func(outcome messaging.DeliveryState) {
		if s.waiting = false; outcome.Kind == messaging.StateAccepted {
			s.accepted++
		} else {
			m.violation("JMS send throws", "message %d of %s by target %q was %v", s.accepted, s.name, s.target, outcome.Kind)
		}
	}}}
	if s.waiting = s.peer.sendFrame(&s.peer.queue[0]); s.waiting {
		s.attempts[s.accepted]++
	}
}

// storeJMS stores a message, and reports whether it is one of those clients'.
func (b *bank) storeJMS(payload []byte) bool {
	i := bytes.Index(payload, []byte("jmsSender"))
	if i >= 0 {
		name, _, _ := bytes.Cut(payload[i:], []byte{0})
		b.stored[string(name)]++
	}
	return i >= 0
}

func (m *mixed) checkRecovery() {
	for _, s := range m.recovery.senders {
		if !m.eventually(time.Minute, func() bool { return s.accepted == s.messages && s.link.conn.closing }) {
			m.violation("JMS client has not recovered", "%s has sent %d of %d", s.name, s.accepted, s.messages)
			s.messages = s.accepted
		}
		for i := range s.accepted {
			if n := m.bank.stored[fmt.Sprint(s.name, "/", i)]; n == 0 || n > s.attempts[i] {
				m.violation("JMS message lost or duplicated", "message %d of %s was sent %d times, and stored %d times", i, s.name, s.attempts[i], n)
			}
		}
	}
	for _, l := range m.recovery.bystanders {
		if l.ended && slices.Contains(m.live, l.conn.router) {
			m.violation("JMS bystander disconnected", "%s", l.name)
		}
	}
}
