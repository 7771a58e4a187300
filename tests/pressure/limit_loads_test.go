package pressure

import (
	"fmt"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/raw"
)

// loads are what ordinary clients do to a mix.
var loads = []func(*mix){
	(*mix).hungReceiver, (*mix).hungReceiver, (*mix).hungReceiver, (*mix).stalledUploads, (*mix).stalledTransit,
	(*mix).manyLinksAtEdge, (*mix).costlySelectors, (*mix).manySubscriptions,
}

var messageSizes = []int{200, 6000, 60_000, 160 << 10, 1 << 20, 8 << 20}

// flood sends to an address for as long as the router takes it. Its client may be closed.
func (m *mix) flood(s *raw.Session, address string, size int, anonymous, settled bool) {
	target := address
	if anonymous {
		target = ""
	}
	out, err := s.Sender(target, raw.SenderOptions{Name: address})
	if err != nil {
		return
	}
	m.senders = append(m.senders, out)
	message := raw.Numbered(raw.To(address), size, 0)
	go func() {
		for n := 0; n < maxFlood && out.Send(message, settled) == nil; n += size + 1000 {
		}
	}()
}

// maxOffered bounds the bytes of one message to each of a receiver's addresses.
const maxOffered = 256 << 20

// maxFlood bounds the bytes of one flood.
const maxFlood = 1 << 30

// hungReceiver has one client stop taking messages from many addresses, which are fed at other routers.
func (m *mix) hungReceiver() {
	at, from, kind := pick(m, limited), pick(m, []string{"N", "F", "E"}), pick(m, []string{"multicast", "multicast", "topic", "balanced"})
	n, size, deaf, settled := pick(m, []int{8, 30, 300}), pick(m, messageSizes), m.rng.IntN(2) == 0, m.rng.IntN(2) == 0
	anonymous := m.rng.IntN(3) == 0
	size = min(size, maxOffered/n)
	m.Logf("a receiver at %s hangs (deaf: %t) on %d %s addresses; %d bytes from %s, pre-settled: %t, anonymous: %t", at, deaf, n, kind, size, from, settled, anonymous)
	conn := dial(m, m.Addr(at), raw.Options{})
	s, o := conn.MustSession(), raw.ReceiverOptions{}
	if deaf {
		o = raw.ReceiverOptions{Credit: 1000}
		m.stalls = append(m.stalls, conn.Pause)
	}
	var addresses []string
	for range n {
		addresses = append(addresses, m.address(kind))
		in, err := s.Receiver(addresses[len(addresses)-1], o)
		if err != nil {
			return
		}
		in.AddCredit(1)
	}
	m.awaitAnnouncements(at, from)
	for _, address := range addresses {
		m.flood(session(m, m.Addr(from)), address, size, anonymous, settled)
	}
}

// awaitAnnouncements returns when one router knows of the receivers that another has now.
func (m *mix) awaitAnnouncements(at, from string) {
	address := m.address("balanced")
	receiver(m, session(m, m.Addr(at)), address, raw.ReceiverOptions{Credit: 1})
	must(m, sender(m, session(m, m.Addr(from)), address, raw.SenderOptions{}).WaitCredit(1))
}

// stalledUploads has local clients send to receivers without credit, on one link each or on four in a session.
func (m *mix) stalledUploads() {
	at, links, size := pick(m, limited), pick(m, []int{1, 4}), pick(m, messageSizes[2:])
	m.Logf("60 uploads of %d bytes at %s, %d in a session", size, at, links)
	for range 60 / links {
		s := session(m, m.Addr(at))
		for range links {
			address := m.address("balanced")
			receiver(m, session(m, m.Addr(at)), address, raw.ReceiverOptions{})
			m.flood(s, address, size, false, false)
		}
	}
}

// stalledTransit sends through M to S, whose line then stalls.
func (m *mix) stalledTransit() {
	kind, size, from := pick(m, []string{"multicast", "balanced"}), pick(m, messageSizes), pick(m, []string{"N", "F"})
	m.Logf("12 %s addresses from %s to S, with %d bytes", kind, from, size)
	for range 12 {
		address := m.address(kind)
		receiver(m, session(m, m.Addr("S")), address, raw.ReceiverOptions{Credit: 2000})
		m.flood(session(m, m.Addr(from)), address, size, false, false)
	}
	m.stalls = append(m.stalls, m.Proxy("S-M").Freeze)
}

// attachMany attaches receivers until one is refused.
func (m *mix) attachMany(at string, n int, source func(i int) (address, selector string)) {
	const perSession = 1000
	conn := dial(m, m.Addr(at), raw.Options{})
	for i := 0; i < n; {
		s, err := conn.Session()
		var last *raw.Receiver
		for end := min(i+perSession, n); i < end && err == nil; i++ {
			address, selector := source(i)
			last, err = s.Receiver(address, raw.ReceiverOptions{Name: fmt.Sprint(i), Credit: 100, Async: true, Attach: withSelector(selector)})
		}
		if err != nil || last.Await() != nil {
			m.Logf("refused after at most %d links", i)
			return
		}
	}
}

func withSelector(selector string) func(*frames.Attach) {
	const selectorFilter = uint64(0x468C00000004)
	return func(a *frames.Attach) {
		if selector != "" {
			a.Source.Filter, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("s"), Value: encoding.Described{Descriptor: selectorFilter, Value: selector}}})
		}
	}
}

func (m *mix) manyLinksAtEdge() {
	m.Logf("many receivers at E")
	prefix := m.address("device")
	m.attachMany("E", sized(40_000, 10_000), func(i int) (string, string) {
		return fmt.Sprintf("%s/%06d/%s", prefix, i, strings.Repeat("x", 200)), ""
	})
}

func (m *mix) manySubscriptions() {
	at, topic := pick(m, []string{"M", "N", "E"}), m.address("topic")
	m.Logf("many shared subscriptions at %s", at)
	m.attachMany(at, 3000, func(i int) (string, string) {
		return fmt.Sprintf("$share/g%d/%s", i, topic), strings.Repeat("a+", 700) + "a=0"
	})
}

func (m *mix) costlySelectors() {
	at, topic := pick(m, limited), m.address("topic")
	m.Logf("costly selectors at %s", at)
	m.attachMany(at, 500, func(i int) (string, string) { return topic, fmt.Sprintf("%sa<-%d", strings.Repeat("a+", 2000), i) })
	m.awaitAnnouncements(at, "N")
	out := sender(m, session(m, m.Addr("N")), topic, raw.SenderOptions{})
	message := raw.Numbered(&messaging.Message{ApplicationProperties: encoding.Map{{Key: "a", Value: int32(1)}}}, small, 0)
	for range 200 {
		must(m, out.Send(message, true))
	}
}
