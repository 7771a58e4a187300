package guarantees

import (
	"bytes"
	"fmt"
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
// every message. A JMS client without a routed link stays connected. Others send through auto-links (mixed_outages_test.go).

// ledger is the prefix of their route, which every router has, as the manual asks.
const ledger = "ledger"

// recoveryPort is that of the listener with clientRecovery: reconnect.
const recoveryPort = "recovery"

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
	stored     map[string]int
	depot      depot
}

type jmsSender struct {
	name, to, target string
	size             int
	messages         int
	accepted         int         // or failed, as it should be
	attempts         map[int]int // by message
	waiting          bool        // for the outcome of a message

	peer *transactor // its present connection
	link *link
}

// connectJMS connects a JMS client with one sending link.
func (m *mixed) connectJMS(name string, at *bubble.Router, target string) *link {
	from, port := site{router: at, jms: true}, config.RoleNormal // NMS, unless it names a product
	switch framework, either := m.frameworks && target == ledger, m.random("library of "+name).IntN(2) == 0; {
	case framework && either:
		from.quarkus = true
	case framework: // one that the router does not recognize
		from.jms, port = false, recoveryPort
	case either:
		from.qpidJMS = true
	}
	c := m.dial(name, from, port)
	l := c.begin(0, false, sessionWindow).attach(amqptest.Sending(name, 0, target))
	l.presettled, l.next = false, func() *message { return nil }
	return l
}

// sendWithFailover sometimes starts such a client, and a bystander.
func (m *mixed) sendWithFailover() {
	r := &m.recovery
	if r.rng == nil {
		r.rng = m.random("recovery")
		r.stored = map[string]int{}
	}
	if !m.hasBroker() || len(m.live) == 0 || r.rng.IntN(12) != 0 {
		return
	}
	s := &jmsSender{name: fmt.Sprint("jmsSender", len(r.senders)), to: pick(r.rng, m.jmsAddresses()), messages: 10, attempts: map[int]int{}}
	s.target, s.size = pick(r.rng, []string{s.to, ""}), pick(r.rng, []int{0, 0, 0, 100_000})
	r.senders = append(r.senders, s)
	r.bystanders = append(r.bystanders, m.connectJMS("beside-"+s.name, pick(r.rng, m.live), ""))
	s.poll(m)
}

// poll reconnects, or sends the next message.
func (s *jmsSender) poll(m *mixed) {
	m.tendDepot()
	connected := s.link != nil && !s.link.conn.closing
	switch {
	case s.accepted == s.messages || m.Failed():
		if connected {
			s.link.close()
		}
		return
	case !connected && len(m.live) > 0:
		s.checkDisconnect(m)
		s.connect(m, pick(m.recovery.rng, m.live))
	case !connected:
	case s.link.ended && slices.Contains(m.live, s.link.conn.router):
		m.violation("JMS link detached", "%s by target %q", s.name, s.target)
		s.link.conn.close()
	default:
		s.send(m)
	}
	m.after(300*time.Millisecond, func() { s.poll(m) })
}

// checkDisconnect checks that a running router has not hung up on Qpid JMS, whose producer could then hang.
func (s *jmsSender) checkDisconnect(m *mixed) {
	if l := s.link; l != nil && l.conn.awaitsClose && slices.Contains(m.live, l.conn.router) {
		m.violation("Qpid JMS disconnected without a close", "%s by target %q", s.name, s.target)
	}
}

func (s *jmsSender) connect(m *mixed, at *bubble.Router) {
	m.logf("%s connects to %s, for %s by target %q, with %d bytes", s.name, at.ID, s.to, s.target, s.size)
	l, outcomes := m.connectJMS(s.name, at, s.target), map[*message]func(messaging.DeliveryState){}
	l.onOutcome = func(key *message, outcome messaging.DeliveryState) { outcomes[key](outcome) }
	s.link, s.waiting = l, false
	s.peer = &transactor{session: l.session, expect: map[*link]map[*message]func(messaging.DeliveryState){l: outcomes}}
}

// outcomeOf is what the broker answers to a message.
func (s *jmsSender) outcomeOf(i int) messaging.StateKind {
	if s.to != ledger && i == poisonNumber {
		return messaging.StateModified
	}
	return messaging.StateAccepted
}

// send goes on with the present message, or begins the next.
func (s *jmsSender) send(m *mixed) {
	if !s.waiting {
		s.waiting = true
		s.attempts[s.accepted]++
		s.peer.queue = []outgoing{s.nextMessage(m)}
	}
	for len(s.peer.queue) > 0 && s.peer.sendFrame(&s.peer.queue[0]) {
	}
}

func (s *jmsSender) nextMessage(m *mixed) outgoing {
	message := raw.To(s.to)
	message.Header, message.Body = &messaging.Header{Durable: true}, fmt.Sprintf("%s/%d\x00%*s", s.name, s.accepted, s.size, "")
	payload, err := message.Append(nil)
	if err != nil {
		m.Fatal(err)
	}
	return outgoing{link: s.link, payload: payload, onOutcome: func(outcome messaging.DeliveryState) {
		if s.waiting = false; outcome.Kind == s.outcomeOf(s.accepted) {
			s.accepted++
		} else {
			m.violation("JMS send throws", "message %d of %s to %s by target %q was %v", s.accepted, s.name, s.to, s.target, outcome.Kind)
		}
	}}
}

// jmsName is that of a message of those clients; nil for others.
func jmsName(payload []byte) []byte {
	i := bytes.Index(payload, []byte("jmsSender"))
	if i < 0 {
		return nil
	}
	name, _, _ := bytes.Cut(payload[i:], []byte{0})
	return name
}

// store counts a message, and reports whether it is one of those clients'.
func (r *recovery) store(payload []byte) bool {
	name := jmsName(payload)
	if name != nil {
		r.stored[string(name)]++
	}
	return name != nil
}

func (m *mixed) checkRecovery() {
	for _, s := range m.recovery.senders {
		if !m.eventually(10*time.Minute, func() bool { return s.accepted == s.messages && s.link.conn.closing }) {
			m.violation("JMS client has not recovered", "%s has sent %d of %d", s.name, s.accepted, s.messages)
			s.messages = s.accepted
		}
		for i := range s.accepted {
			if n := m.recovery.stored[fmt.Sprint(s.name, "/", i)]; n == 0 && s.outcomeOf(i) == messaging.StateAccepted || n > s.attempts[i] {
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
