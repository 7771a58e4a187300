package e2e

import (
	"testing"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// These clients have not asked for the capability DELAYED_DELIVERY.

func TestDelay_IsRejectedWithoutABroker(t *testing.T) {
	for name, c := range map[string]struct{ target, to string }{
		"address": {"q", "q"}, "anonymous": {"", "q"}, "topic": {"t/a", "t/a"}, "work queue": {"jobs", "jobs"},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, expiryOptions)
			in := r.Receiver("in", c.to, 100)
			out := &relayClient{Peer: r.Sender("out", c.target), outcomes: map[uint32]string{}}
			out.Write(
				peer.With(peer.Transfer(0, 0), messageFor(t, c.to, "m")),
				peer.With(peer.Transfer(0, 1), scheduledFor(t, c.to, "time", time.Now().Add(time.Hour).UnixMilli())),
				peer.With(peer.Transfer(0, 2), scheduledFor(t, c.to, "delay", int32(1000))),
				peer.With(peer.Transfer(0, 3), scheduledFor(t, c.to, "delay", 1500.5)),
				peer.With(peer.Transfer(0, 4), scheduledFor(t, c.to, "delay", int32(0))),
				peer.With(peer.Transfer(0, 5), scheduledFor(t, c.to, "time", time.Now().UnixMilli())),
				peer.With(peer.Settled(0, 6), scheduledFor(t, c.to, "delay", int32(1000))),
			)
			out.Write(inFrames(7, scheduledFor(t, c.to, "delay", int32(1000)), 5)...)
			out.wantOutcome(1, 3, "amqp:not-implemented")
			out.wantOutcome(7, 7, "amqp:not-implemented")
			if got, lost := acceptTransfers(in), droppedAt(r); got != 3 || lost != 1 {
				t.Errorf("%d messages have arrived, and %d count as lost; want 3 and 1", got, lost)
			}
		}))
	}
}

// A waypoint's broker gets the delay. It leaves the annotation on the message when it has served the delay.
func TestDelay_PassesToAndFromABroker(t *testing.T) {
	for _, target := range []string{"w", ""} {
		t.Run("target "+target, bubbles(func(t *testing.T) {
			r := bubble.New(t, withAddresses(t, "address {\nprefix: w\nwaypoint: yes\n}\n"))
			store, attach := r.Connect("store"), peer.Receiving("in", 0, "w")
			attach.Source.Capabilities = append(attach.Source.Capabilities, "qd.waypoint")
			store.Attach(attach)
			store.Write(peer.Flow(0, 0, 10))
			r.Sender("out", target).Write(peer.With(peer.Transfer(0, 0), scheduledFor(t, "w", "delay", int32(1000))))
			in, broker := r.Receiver("in", "q", 10), jmsBroker(r, "broker")
			broker.BeginSession(0, peer.Begin())
			broker.Attach(peer.Sending("out", 0, "q"))
			broker.Write(peer.With(peer.Transfer(0, 0), scheduledFor(t, "q", "delay", int32(1000))))
			shortly()
			if to, from := acceptTransfers(store), acceptTransfers(in); to != 1 || from != 1 {
				t.Errorf("%d messages have reached the broker, and %d have come from one; want 1 each", to, from)
			}
		}))
	}
}

func withAddresses(t *testing.T, sections string) bubble.Options {
	file := loadConfig(t, sections)
	return bubble.Options{Configure: func(c *config.Config) { c.Addresses = file.Addresses }}
}

func TestDelay_FailsACommit(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := localNetwork(t, localOptions(config.Limits{}))
		c, in := n.client(), n.near.Receiver("plain", "q", 10)
		l := c.producer("q")
		c.declare()
		c.sendEncoded(l, scheduledFor(t, "q", "delay", int64(60_000)))
		wantTxnError(t, c.discharge(false), "amqp:transaction:rollback", "delivery delay")
		in.WantIdle("the message is not delivered early")
	})(t)
}

// A client that receives beside an out auto-link gets no message early, at whatever router it is.
func TestDelay_ReachesNoClientBesideAnAutoLink(t *testing.T) {
	for name, c := range map[string]struct {
		section  config.Address
		fallback bool
		from     string
	}{
		"one router":    {from: "B"},
		"other routers": {from: "E"},
		"work queue":    {from: "A", section: config.Address{WorkQueue: true}},
		"queued":        {from: "B", section: config.Address{WorkQueue: true, AcceptWhen: "queued"}},
		"fallback":      {from: "B", section: config.Address{Fallback: true}, fallback: true},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			c.section.Prefix, c.section.Distribution = "news", config.Balanced
			o := bubble.Options{Addresses: []config.Address{c.section}}
			m := bubble.NewMesh(t, o, "A", "B").Line()
			m.AddEdge(o, "E").Join(m.Router("A"))
			m.Router("A").CreateAutoLink(config.AutoLink{Address: "news", ContainerID: "broker", Fallback: c.fallback})
			in := m.Router("B").Receiver("in", "news", 0)
			wait(11)
			out := &relayClient{Peer: m.Router(c.from).Sender("out", "news"), outcomes: map[uint32]string{}}
			wait(1)
			out.Write(
				peer.With(peer.Transfer(0, 0), scheduledFor(t, "news", "delay", int32(60_000))),
				peer.With(peer.Transfer(0, 1), scheduledFor(t, "news", "delay", int32(60_000))),
				peer.With(peer.Transfer(0, 2), scheduledFor(t, "news", "delay", int32(0))),
				peer.With(peer.Settled(0, 3), scheduledFor(t, "news", "delay", int32(60_000))),
			)
			wait(1)
			in.Write(peer.Flow(0, 0, 10))
			wait(1)
			out.wantOutcome(0, 1, "amqp:not-implemented")
			lost := droppedAt(m.Router("A")) + droppedAt(m.Router("B")) + droppedAt(m.Router("E"))
			if got := acceptTransfers(in); got != 1 || lost != 1 {
				t.Errorf("%d messages have arrived, and %d count as lost; want 1 each", got, lost)
			}
		}))
	}
}

func TestDelay_IsReleasedWhileItsBrokerMayBeUnknown(t *testing.T) {
	for _, at := range []string{"A", "E"} {
		t.Run(at, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B")
			edge := m.AddEdge(bubble.Options{}, "E")
			m.Router("B").Receiver("in", "q", 10)
			out := &relayClient{Peer: m.Router(at).Sender("out", ""), outcomes: map[uint32]string{}}
			out.Write(peer.With(peer.Transfer(0, 0), scheduledFor(t, "q", "delay", int32(1000))))
			out.wantOutcome(0, 0, "released")

			edge.Join(m.Router("A"))
			m.Join("A", "B", 1)
			m.Settle()
			out.Write(peer.With(peer.Transfer(0, 1), scheduledFor(t, "q", "delay", int32(1000))))
			out.wantOutcome(1, 1, "a waypoint or an out auto-link")
		}))
	}
}

// Qpid Dispatch does not announce its auto-links, so the address has to be a waypoint.
func TestDelay_PassesToAWaypointAtQpidDispatch(t *testing.T) {
	for waypoint, want := range map[bool]int{false: 1, true: 0} {
		bubbles(func(t *testing.T) {
			var o bubble.Options
			if waypoint {
				o = withAddresses(t, "address {\nprefix: q\nwaypoint: yes\n}\n")
			}
			r := bubble.NewMesh(t, o, "A").Router("A")
			neighbor(t, r)
			out := r.Sender("out", "q")
			out.Write(peer.With(peer.Transfer(0, 0), scheduledFor(t, "q", "delay", int32(1000))))
			shortly()
			if rejected := len(out.All("disposition")); rejected != want {
				t.Errorf("waypoint %v: %d messages are rejected, want %d", waypoint, rejected, want)
			}
		})(t)
	}
}
