package e2e

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const (
	overflowBytes  = 32 << 20
	overflowWindow = 1 << 20
)

// fillWindow sends an endless message on handle 0 until the session window stays closed.
// It checks that the router took the window and the given overflow, give or take a window.
func fillWindow(p *peer.Peer, channel uint16, first *frames.Transfer, overflow int) {
	p.T.Helper()
	part := make([]byte, 16_000)
	copy(part, []byte{0, 0x53, 0x75, 0xb0, 0x10, 0, 0, 0}) // a data section of 256 MiB
	sent := 0
	for sent < 2*overflowBytes && p.Window(channel) > 0 {
		for range p.Window(channel) {
			p.Write(peer.With(peer.More(first), part).On(channel))
			first, sent = peer.Next(0), sent+len(part)
		}
	}
	if sent < overflow-overflowWindow || sent > overflow+2*overflowWindow {
		p.T.Fatalf("the router took %d bytes, want a window of %d and an overflow of %d", sent, overflowWindow, overflow)
	}
	p.WantAnything()
}

// overflowRouter has a receiver without credit on "stopped", and one with credit on "free".
func overflowRouter(t *testing.T) (r *bubble.Router, stopped, free *peer.Peer) {
	bubble.StreamAll(t)
	r = bubble.New(t, bubble.Options{Limits: config.Limits{SessionBytes: overflowWindow}, LinkRoutes: orders})
	return r, r.Receiver("stopped", "stopped", 0), r.Receiver("free", "free", 10)
}

// attachSiblings begins a session with a link to "stopped" on handle 0 and one to "free" on handle 1.
func attachSiblings(p *peer.Peer, channel uint16) {
	p.Write(peer.On(channel, peer.Begin()),
		peer.On(channel, peer.Sending(fmt.Sprint("stopped", channel), 0, "stopped")),
		peer.On(channel, peer.Sending(fmt.Sprint("free", channel), 1, "free")))
	p.WantAnything()
}

func TestOverflow_NeedsASecondIncomingLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _, free := overflowRouter(t)
		out := r.Sender("out", "stopped")
		out.Write(peer.Receiving("outgoing", 2, "other"), peer.Sending("gone", 3, "free"), peer.Detach(3, true))
		fillWindow(out, 0, peer.Transfer(0, 0), 0)
		out.Write(peer.Sending("sibling", 1, "free"))
		out.Stream(peer.Settled(1, 1), peer.Text("x"), 100)
		free.Want("the new link is not blocked", "transfer")
	})
}

// sendUntilStopped sends up to n messages of about so many bytes on handle 0, and returns how many the session window has let through.
func sendUntilStopped(p *peer.Peer, channel uint16, n, size int) int {
	part := make([]byte, 16_000)
	parts := size / len(part)
	head := slices.Clone(part)
	binary.BigEndian.PutUint32(head[copy(head, []byte{0, 0x53, 0x75, 0xb0}):], uint32(parts*len(part)-8)) // a data section
	window := 0
	for id := range n {
		for i := range parts {
			if window == 0 {
				if window = int(p.Window(channel)); window <= 0 {
					return id
				}
			}
			switch window--; i {
			case 0:
				p.Write(peer.With(peer.More(peer.Transfer(0, uint32(id))), head).On(channel))
			case parts - 1:
				p.Write(peer.With(peer.Next(0), part).On(channel))
			default:
				p.Write(peer.With(peer.More(peer.Next(0)), part).On(channel))
			}
		}
	}
	return n
}

func TestOverflow_HoldsAFirstCredit(t *testing.T) {
	slow.UnderRace(t)
	for _, limit := range []int64{0, 700 << 20} { // of which the quota is just enough
		t.Run(fmt.Sprint(limit), bubbles(func(t *testing.T) {
			r := bubble.New(t, bubble.Options{MemoryLimit: limit, Limits: config.Limits{SessionBytes: overflowWindow}})
			r.Receiver("stopped", "stopped", 0)
			free, out := r.Receiver("free", "free", 10), r.Connect("out")
			attachSiblings(out, 1)
			if n := sendUntilStopped(out, 1, 250, 256_000); n != 250 || out.Window(1) <= 0 {
				t.Fatalf("the window is closed after %d messages", n)
			}
			out.Write(peer.With(peer.Settled(1, 250), peer.Text("x")).On(1))
			free.Want("the sibling goes on", "transfer")
		}))
	}
}

func TestOverflow_StaysWithinTheQuota(t *testing.T) {
	bubble.StreamAll(t)
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{MemoryLimit: 150 << 20, Limits: config.Limits{SessionBytes: overflowWindow}})
		r.Inside().StuckAfter(time.Second)
		r.Receiver("stopped", "stopped", 0)
		r.Receiver("free", "free", 10)
		out := r.Connect("out")
		attachSiblings(out, 1)
		attachSiblings(out, 2)
		sent := sendUntilStopped(out, 1, 250, 256_000) + sendUntilStopped(out, 2, 250, 256_000)
		if used, quota := r.Memory().InUse(), r.Memory().Limit()/5; used < quota/2 || used > quota {
			t.Errorf("%d messages take %d bytes of a quota of %d", sent, used, quota)
		}
		out.WantAnything()
		time.Sleep(20 * time.Second)
		if list := r.Inside().Problems(); !slices.ContainsFunc(list, func(p measure.Problem) bool { return strings.Contains(p.Text, "all that its memory quota allows") }) {
			t.Errorf("the quota is not named: %+v", list)
		}
	})
}

// A stalled stream of a nearby client costs about the budget of a link.
func TestStalledStreamOfANearbyClient(t *testing.T) {
	bubble.StreamAll(t)
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Configure: func(c *config.Config) {
			c.Listeners[0].Limits = loadConfig(t, "listener {\nhost: localhost\n}\n").Listeners[0].Limits
		}})
		in, out := r.Receiver("in", "q", 1), r.Sender("out", "q")
		out.WantAnything()
		const size = 8 << 20
		for id := range uint32(2) { // the receiver has credit for the first
			first, part := peer.Settled(0, id), make([]byte, 16_000)
			binary.BigEndian.PutUint32(part[copy(part, []byte{0, 0x53, 0x75, 0xb0}):], size/16_000*16_000-8)
			for left := size / 16_000; left > 0 && out.Window(0) > 0; left-- {
				first.More = left > 1
				out.Write(peer.With(first, part))
				first = peer.Next(0)
				in.WantAnything()
			}
		}
		if waiting := r.Inside().Snapshot().SessionBytes; waiting < 256<<10 || waiting > 1<<20 {
			t.Errorf("%d bytes wait in the session", waiting)
		}
	})
}

// However the waiting frames go, the whole overflow is available again.
func TestOverflow_IsGivenBack(t *testing.T) {
	slow.Test(t)
	for _, how := range []string{"delivered", "detached", "ended"} {
		for _, address := range []string{"stopped", "orders"} {
			t.Run(how+"/"+address, bubbles(func(t *testing.T) {
				r, in, _ := overflowRouter(t)
				var out *peer.Peer
				if address == "orders" {
					l := route(r, r.Broker("broker"), peer.Sending("out", 0, address))
					l.says(peer.Flow(0, 0, 1))
					out, in = l.client, l.broker // which reads nothing
				} else {
					out = r.Sender("out", address)
				}
				out.Write(peer.Sending("sibling", 1, "free"))
				fillWindow(out, 0, peer.Transfer(0, 0), overflowBytes)
				switch how {
				case "delivered":
					in.Write(peer.Flow(0, 0, 1))
				case "detached":
					out.Write(peer.Detach(0, true))
				case "ended":
					out.Write(&frames.End{})
				}
				in.All("detach")
				attachSiblings(out, 1)
				fillWindow(out, 1, peer.Transfer(0, 0), overflowBytes)
			}))
		}
	}
}

// A window that small frames have widened shrinks with large ones, maybe below what already waits.
func TestOverflowFollowsAShrinkingWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{PipeBytes: 4096, Limits: config.Limits{SessionBytes: 16 * (16 << 10)}})
		r.Receiver("in", "held", 10)
		in := r.Receiver("fast", "fast", 100_000)
		out := r.Sender("out", "held")
		out.Attach(peer.Sending("out2", 1, "fast"))
		out.Until("", "flow handle=1")
		var id uint32
		sendSmall := func(n int) {
			for range n {
				if out.WantAnything(); out.Window(0) <= 0 {
					t.Fatalf("the window is closed after %d messages", id)
				}
				out.Write(peer.With(peer.Settled(1, id), peer.Text("fast")))
				in.Want("the other link goes on", "transfer")
				id++
			}
		}
		sendSmall(1000)
		for part := peer.More(peer.Transfer(0, id)); r.Incoming(0).Session().Waiting() < 40; part = peer.More(peer.Next(0)) {
			out.Write(peer.With(part, peer.Message(make([]byte, 16000))))
			synctest.Wait()
		}
		id++
		sendSmall(3000)
	})
}
