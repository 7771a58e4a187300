package e2e

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A timedMessage has times relative to its sending. Zero leaves a field out.
type timedMessage struct {
	name                  string
	created, expires, ttl time.Duration
	arrives               bool // after a wait of 5 s
}

// Neighbours differ in one respect, so that each would join the batch of the one before.
var timedMessages = []timedMessage{
	{name: "plain", arrives: true},
	{name: "short", expires: 2 * time.Second},
	{name: "short again", expires: 2 * time.Second},
	{name: "long", expires: time.Minute, arrives: true},
	{name: "past", expires: -time.Second},
	{name: "plain again", arrives: true},
	{name: "only created", created: -time.Hour, arrives: true},
	{name: "fast clock", created: time.Hour, expires: time.Hour + 2*time.Second},
	{name: "slow clock", created: -time.Hour, expires: -time.Hour + time.Minute, arrives: true},
	{name: "beyond any ttl", expires: 60 * 24 * time.Hour, arrives: true},
	{name: "beyond any clock", expires: 290 * 365 * 24 * time.Hour, arrives: true},
	{name: "longer ttl", expires: -time.Hour, ttl: time.Minute, arrives: true},
	{name: "shorter ttl", expires: time.Hour, ttl: 2 * time.Second},
}

func (c timedMessage) message(to string, size int) *messaging.Message {
	m := &messaging.Message{Properties: &messaging.Properties{To: to, Subject: c.name}, Body: strings.Repeat("b", size)}
	if c.expires != 0 {
		m.Properties.AbsoluteExpiryTime, m.Properties.HasAbsoluteExpiryTime = time.Now().Add(c.expires).UnixMilli(), true
	}
	if c.created != 0 {
		m.Properties.CreationTime, m.Properties.HasCreationTime = time.Now().Add(c.created).UnixMilli(), true
	}
	if c.ttl != 0 {
		m.Header = &messaging.Header{TTL: uint32(c.ttl.Milliseconds()), HasTTL: true}
	}
	return m
}

var expiryOptions = bubble.Options{Addresses: []config.Address{
	{Prefix: "t", Distribution: config.Topic},
	{Prefix: "jobs", Distribution: config.Balanced, WorkQueue: true},
	{Prefix: "queued", Distribution: config.Balanced, WorkQueue: true, AcceptWhen: "queued"},
}}

// inFrames returns the transfers of a delivery, with so many bytes each.
func inFrames(id uint32, message []byte, size int) (list []any) {
	t := peer.Transfer(0, id)
	for ; len(message) > size; message = message[size:] {
		list = append(list, peer.With(peer.More(t), message[:size]))
		t = peer.Next(0)
	}
	return append(list, peer.With(t, message))
}

// payloads returns the deliveries that have arrived, including aborted ones, as a library that ignores aborts sees them.
func payloads(in *peer.Peer) (list [][]byte) {
	var payload []byte
	for _, f := range in.All("transfer") {
		var t frames.Transfer
		payload = append(payload, f.Decode(&t)...)
		if !t.More {
			list, payload = append(list, payload), nil
		}
	}
	return list
}

func TestExpiry_OfWaitingMessages(t *testing.T) {
	for name, c := range map[string]struct {
		to                       string
		anonymous, far, annotate bool
		size, frame              int
	}{
		"batch":                {to: "q", frame: 1000},
		"annotations differ":   {to: "q", annotate: true, frame: 1000},
		"anonymous":            {to: "q", anonymous: true, frame: 1000},
		"topic":                {to: "t/a", frame: 1000},
		"anonymous topic":      {to: "t/a", anonymous: true, frame: 1000},
		"work queue":           {to: "jobs", frame: 1000},
		"tiny frames":          {to: "q", frame: 7},
		"several frames":       {to: "q", size: 5000, frame: 1000},
		"other routers":        {to: "q", far: true, frame: 1000},
		"other routers, topic": {to: "t/a", far: true, frame: 1000},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, expiryOptions, "A", "B").Line()
			first, last := m.Router("B"), m.Router("B")
			if c.far {
				first = m.AddEdge(expiryOptions, "E")
				first.Join(m.Router("A"))
			}
			in := last.Receiver("in", c.to, 0)
			wait(11)
			out := first.Sender("out", map[bool]string{false: c.to}[c.anonymous])
			wait(1)
			var transfers []any
			var want []string
			bare := make(map[string][]byte)
			for i, timed := range timedMessages {
				message := timed.message(c.to, c.size)
				if c.annotate {
					message.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-name"), Value: timed.name}}
				}
				transfers = append(transfers, inFrames(uint32(i), encoded(t, message), c.frame)...)
				bare[timed.name] = encoded(t, &messaging.Message{Properties: message.Properties, Body: message.Body})
				if timed.arrives {
					want = append(want, timed.name)
				}
			}
			out.Write(transfers...)
			wait(5)
			in.Write(peer.Flow(0, 0, 100))
			wait(1)
			var got []string
			for _, payload := range payloads(in) {
				name := decoded(t, payload).Properties.Subject
				got = append(got, name)
				if !bytes.HasSuffix(payload, bare[name]) {
					t.Errorf("the bare message %q has changed", name)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}))
	}
}

// The message waits at the first router, and then at the last, for the receiver's session window.
func TestExpiry_DoesNotStartAnewAtTheNextRouter(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		in := m.Router("B").Receiver("in", "q", 0)
		wait(2)
		out := m.Router("A").Sender("out", "q")
		wait(1)
		timed := timedMessage{created: -time.Hour, expires: -time.Hour + time.Minute}
		out.Write(peer.With(peer.Transfer(0, 0), encoded(t, timed.message("q", 1))))
		wait(45)
		in.Write(peer.Flow(0, 0, 1))
		wait(1)
		_, payload, _ := in.Message("")
		if h := decoded(t, payload).Header; h == nil || h.TTL < 14_000 || h.TTL > 15_000 {
			t.Errorf("the header is %+v, want a ttl of 15 s", h)
		}
	})(t)
}

// A message that has expired is not delivered even to a receiver that has credit.
func TestExpiry_BeforeTheArrival(t *testing.T) {
	for to, outcome := range map[string]string{"q": "modified", "jobs": "the message expired", "queued": "sluice:job-expired"} {
		t.Run(to, bubbles(func(t *testing.T) {
			r := bubble.New(t, expiryOptions)
			in := r.Receiver("in", to, 10)
			out := &relayClient{Peer: r.Sender("out", to), outcomes: map[uint32]string{}}
			out.Write(peer.With(peer.Transfer(0, 0), encoded(t, timedMessage{expires: -time.Millisecond}.message(to, 1))))
			out.wantOutcome(0, 0, outcome)
			if got := payloads(in); len(got) > 0 {
				t.Errorf("the receiver got %q", got)
			}
		}))
	}
}

func TestExpiry_BeforeTheArrivalAtAQueueWithoutWorkers(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, expiryOptions)
		out := &relayClient{Peer: r.Sender("out", "queued"), outcomes: map[uint32]string{}}
		out.Write(peer.With(peer.Transfer(0, 0), encoded(t, timedMessage{expires: -time.Hour}.message("queued", 1))))
		wait(2)
		out.wantOutcome(0, 0, "sluice:job-expired")
	})(t)
}

func TestExpiry_BeyondTheEnvelopeIsRefused(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := &relayClient{Peer: r.Sender("out", "q"), outcomes: map[uint32]string{}}
		timed := timedMessage{name: strings.Repeat("s", 70_000), expires: time.Hour}
		out.Write(inFrames(0, encoded(t, timed.message("q", 1)), 16_000)...)
		out.wantOutcome(0, 0, "absolute-expiry-time")

		// The upgrade step: a ttl makes the expiry time irrelevant.
		timed.ttl = time.Hour
		out.Write(inFrames(1, encoded(t, timed.message("q", 1)), 16_000)...)
		if shortly(); len(payloads(in)) != 1 {
			t.Error("a message with a ttl has not arrived")
		}
	})(t)
}

// The annotations may use all of their 64 KiB. The properties then begin in a later frame, or span two.
func TestExpiry_BehindTheLargestAnnotations(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		for id, expires := range []time.Duration{-time.Second, 0, time.Hour} {
			m := timedMessage{name: strings.Repeat("s", 20_000), expires: expires}.message("q", 200_000)
			m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-long"), Value: strings.Repeat("l", 64<<10-100)}}
			for _, frame := range inFrames(uint32(id), encoded(t, m), 16_000) {
				out.Write(frame)
				shortly()
			}
			if arrived := len(payloads(in)) == 1; arrived != (expires >= 0) {
				t.Errorf("expiry in %v: arrived = %t", expires, arrived)
			}
		}
	})(t)
}

func TestExpiry_InATransaction(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := localNetwork(t, localOptions(config.Limits{}))
		c, in := n.client(), n.near.Receiver("in", "q", 10)
		l := c.producer("q")
		c.declare()
		for _, timed := range []timedMessage{{name: "short", expires: time.Second}, {name: "long", expires: time.Hour}} {
			c.sendEncoded(l, encoded(t, timed.message("q", 1)))
		}
		n.pass(2 * time.Second)
		wantTxnError(t, c.discharge(false), "amqp:internal-error", "has expired")
		if got := payloads(in); len(got) != 1 || decoded(t, got[0]).Properties.Subject != "long" {
			t.Errorf("the receiver got %q", got)
		}
	})(t)
}
