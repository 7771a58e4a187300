package guarantees

import (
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

// Beside all other traffic, clients subscribe to a reply and send the request at once. Each must get the reply.

// requests are those of a run. They have addresses, a ledger and random numbers of their own.
type requests struct {
	ledger *run
	rng    *rand.Rand
	all    []*request
}

type request struct {
	description   string
	began, sentAt time.Time
	answered      bool
	sender        *sender
}

// failFast is a prefix with withoutReceiver: release.
const failFast = jobs + "/fast"

// replyPlaces are the target of a reply, and a source that gets it.
var replyPlaces = [][2]string{
	{topic + "/replies", topic + "/replies"},
	{"answers/a", "answers/a"},
	{"answers/a", "answers/*"},
	{"answers/a", "$share/s/answers/a"},
	{"answers/a", "$share/s/answers/#"},
}

func (m *mixed) startRequests() {
	m.requests.ledger = &run{T: m.T, violations: m.violations, start: m.start, quiet: true}
	m.requests.rng = m.random("requests")
}

// subscribeThenSend sometimes sets up a service and its client, which asks when all routers know the service.
func (m *mixed) subscribeThenSend() {
	rng, ledger := m.requests.rng, m.requests.ledger
	oneIn := func(n int) bool { return rng.IntN(n) == 0 }
	if len(m.live) == 0 || !oneIn(16) {
		return
	}
	n := len(m.requests.all) + 1
	service, place := fmt.Sprint(jobs, "/service", n), pick(rng, replyPlaces)
	if n%2 == 0 {
		service = fmt.Sprint(failFast, "/service", n)
	}
	replyTo, source := place[0], place[1]
	clientAt, serviceAt := pick(rng, m.live), pick(rng, m.live)
	target, replyTarget := pick(rng, []string{service, ""}), pick(rng, []string{replyTo, ""})
	size, filtered, waits := pick(rng, []int{100, 100, 200 << 10}), !oneIn(3), oneIn(2)
	if source[0] == '$' && !filtered {
		source = fmt.Sprint("$share/s", n, source[len("$share/s"):]) // or earlier clients would compete
	}
	r := &request{began: time.Now(), description: fmt.Sprintf(
		"client%d at %s on %q (selector %v, awaits the attach %v), %d bytes by target %q to service%d at %s, reply by target %q",
		n, clientAt.ID, source, filtered, waits, size, target, n, serviceAt.ID, replyTarget)}
	m.requests.all = append(m.requests.all, r)
	m.logf("%s", r.description)

	begin := func(name string, at *bubble.Router) *session {
		return m.dial(fmt.Sprint(name, n), site{router: at}, config.RoleNormal).begin(0, false, sessionWindow)
	}
	attach := func(s *session, a *frames.Attach) *link {
		l := s.attach(a)
		l.run = ledger
		return l
	}
	receive := func(l *link, then func(*message)) {
		l.onDelivery = func(d delivery) {
			l.settle(d, messaging.Accepted)
			then(d.message)
		}
		l.onChange = func() {
			l.onChange = nil
			l.grant(1000, false)
		}
	}
	reply := raw.To(replyTo)
	reply.ApplicationProperties = encoding.Map{{Key: "request", Value: int32(n)}}

	server, client := begin("service", serviceAt), begin("client", clientAt)
	replies := ledger.senderOn(attach(server, amqptest.Sending("replies", 0, replyTarget)))
	receive(attach(server, amqptest.Receiving("requests", 1, service)), func(*message) { replies.sendWith(1, reply) })
	out := ledger.senderOn(attach(client, amqptest.Sending("requests", 0, target)))
	r.sender = out
	out.size, out.presettled, replies.size = size, oneIn(3), 100

	m.after(2*m.propagation(), func() {
		a := amqptest.Receiving("reply", 1, source)
		if filtered {
			withSelector(fmt.Sprint("request = ", n))(a.Source)
		}
		in := attach(client, a)
		receive(in, func(msg *message) { r.answered = r.answered || msg.sender == replies })
		send := func() {
			r.sentAt = time.Now()
			out.sendWith(1, raw.To(service))
		}
		if grant := in.onChange; waits {
			in.onChange = func() { grant(); send() }
		} else {
			send()
		}
	})
}

func (m *mixed) checkRequests() {
	for _, r := range m.requests.all {
		asked := r.began.Add(2 * m.propagation())
		// After a stall the service may be unknown still.
		stalled := slices.ContainsFunc(m.network.stalls, func(p *period) bool { return p.overlaps(r.began, asked) })
		if stalled || m.disrupted(r.began, asked.Add(3*m.propagation())) {
			r.sender.close() // its request may be waiting for a service that the fault has ended
			continue
		}
		if !m.eventually(timeout, func() bool { return r.answered }) {
			m.violation("subscribe, then send", "no reply to the request at %v: %s; %s", r.sentAt.Sub(m.start), r.description, m.requests.ledger.status())
		}
	}
}
