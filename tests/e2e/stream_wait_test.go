package e2e

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// patientOptions abort no stream. "t" is a topic and "all" multicast.
var patientOptions = bubble.Options{Limits: config.Limits{SessionBytes: 256 << 10}, Addresses: []config.Address{
	{Prefix: "t", Distribution: config.Topic, StallTimeout: -1},
	{Prefix: "all", Distribution: config.Multicast, StallTimeout: -1},
	{Prefix: "q", Distribution: config.Balanced, StallTimeout: -1},
}}

// newPatientNet returns routers A and B. Receivers count as stuck after ten seconds, so that wrong blame shows.
func newPatientNet(t *testing.T) *filterNet {
	bubble.StreamAll(t)
	m := bubble.NewMesh(t, patientOptions, "A", "B")
	m.SetRTT(20 * time.Millisecond)
	m.Line()
	n := &filterNet{m, t, m.Router("A"), m.Router("B")}
	n.first.Inside().StuckAfter(10 * time.Second)
	n.last.Inside().StuckAfter(10 * time.Second)
	return n
}

func (n *filterNet) namedSession(r *bubble.Router, container string) *rawclient.Session {
	nc, err := r.DialConn(config.RoleNormal, 0)
	n.check(err)
	c, err := rawclient.Client(nc, rawclient.Options{Container: container, MaxFrame: 16384, Window: 64})
	n.check(err)
	n.t.Cleanup(c.Abort)
	return c.MustSession()
}

// upload starts a message of 8 MiB.
func (n *filterNet) upload(r *bubble.Router, container, target string) *streamSender {
	s := &streamSender{n.namedSession(r, container).MustSender(target, rawclient.SenderOptions{KeepStates: true})}
	wait(1)
	s.start(8 << 20)
	wait(1)
	return s
}

// begin sends so many bytes of a message, and never the rest.
func (n *filterNet) begin(out *rawclient.Sender, size int64) {
	never, w := io.Pipe()
	n.t.Cleanup(func() { _ = w.Close() })
	go func() { _ = out.Stream(8<<20, io.MultiReader(io.LimitReader(new(streamSender), size), never), false) }()
}

// streamWaits says what the incoming links of r wait for: the cause, and the peer if there is one.
func streamWaits(r *bubble.Router) (all []string) {
	synctest.Wait()
	for _, id := range r.Inside().Links() {
		if l, ok := r.Inside().Link(id); ok && l.In && l.StreamWaitsFor != "" {
			all = append(all, strings.Join(append([]string{l.StreamWaitsFor}, l.WaitsForPeer...), " "))
		}
	}
	slices.Sort(all)
	return all
}

func wantStreams(t *testing.T, r *bubble.Router, want ...string) {
	t.Helper()
	if got := streamWaits(r); !slices.Equal(got, want) {
		t.Errorf("the streams at router %s wait for %q, want %q", r.ID, got, want)
	}
}

// wantBlame checks the texts of the problems with streams, and which receivers are called stuck.
func wantBlame(t *testing.T, r *bubble.Router, want ...string) {
	t.Helper()
	var got []string
	for _, p := range r.Inside().Problems() {
		switch {
		case p.Kind == measure.StuckReceiver:
			got = append(got, "stuck "+p.Peers[0])
		case p.Kind == measure.WaitingStream || p.Type == "connection":
			got = append(got, p.Text)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("router %s reports\n%s\nwant\n%s", r.ID, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestStreamWait_Gathering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newPatientNet(t)
		countWhole(n.session(n.last), "all", 10)
		out := n.first.Connect("camera")
		out.Write(peer.Sending("out", 0, "all"))
		wait(1)
		out.Write(peer.With(peer.More(peer.Transfer(0, 0)), peer.Message(make([]byte, 1<<20))[:10_000]))
		wait(20)
		wantStreams(t, n.first, "gathering camera")
		wantBlame(t, n.first)
	})
}

// The receivers of a message that its sender does not finish are not to blame, and neither is the first router.
func TestStreamWait_Sender(t *testing.T) {
	for _, target := range []string{"q", "all"} {
		t.Run(target, bubbles(func(t *testing.T) {
			n := newPatientNet(t)
			countWhole(n.session(n.last), target, 1)
			out := n.namedSession(n.first, "camera %d").MustSender(target, rawclient.SenderOptions{})
			second := &streamSender{n.namedSession(n.last, "second").MustSender(target, rawclient.SenderOptions{})}
			wait(1)
			n.begin(out, 1400<<10) // more than is gathered
			wait(5)
			wantStreams(t, n.first, "sender")
			wantBlame(t, n.first)
			second.start(8 << 20)
			wait(25)
			wantStreams(t, n.first, "sender camera %d")
			wantStreams(t, n.last, "earlier-message", "sender router A")
			wantBlame(t, n.first, `a large message from camera %d to "`+target+`" waits at router A for camera %d to send the rest`)
			wantBlame(t, n.last, `a large message from second to "`+target+`" waits at router B for an earlier large message to reach the receivers`)
		}))
	}
}

// Of two receivers, only the one that has stopped is named.
func TestStreamWait_SlowReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newPatientNet(t)
		session := n.namedSession(n.last, "slow")
		slow, fast := countWhole(session, "all", 10), countWhole(n.namedSession(n.last, "fast"), "all", 10)
		near := countWhole(n.namedSession(n.first, "near"), "all", 10)
		session.Shut(true)
		n.upload(n.first, "camera", "all")
		wait(25)
		wantStreams(t, n.first, "slow-router router B")
		wantStreams(t, n.last, "slow-receiver slow")
		wantBlame(t, n.first, `a large message from camera to "all" waits at router A for router B to take more`)
		wantBlame(t, n.last, "stuck slow", `a large message from router A to "all" waits at router B for slow to read more`)
		session.Shut(false)
		wait(2)
		wantWhole(t, 1, slow, fast, near)
		for _, r := range []*bubble.Router{n.first, n.last} {
			wantStreams(t, r)
			wantProblems(t, "the message has arrived", r)
		}
	})
}

func TestStreamWait_Credit(t *testing.T) {
	for target, peer := range map[string]string{"q": "", "all": "idle"} {
		t.Run(target, bubbles(func(t *testing.T) {
			n := newPatientNet(t)
			countWhole(n.namedSession(n.first, "idle"), target, 0)
			n.upload(n.first, "camera", target)
			wait(25)
			wantStreams(t, n.first, strings.TrimSpace("credit "+peer))
			if peer == "" {
				peer = "a receiver"
			}
			wantBlame(t, n.first, "stuck idle", `a large message from camera to "`+target+`" waits at router A for credit from `+peer)
		}))
	}
}

// A problem names the subscription that holds up a topic's message.
func TestStreamWait_Subscription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newPatientNet(t)
		countWhole(n.namedSession(n.first, "idle"), "$share/s/t/a", 0)
		countWhole(n.namedSession(n.last, "far"), "t/#", 10)
		n.upload(n.first, "camera", "t/a")
		wait(25)
		wantStreams(t, n.first, "credit")
		wantStreams(t, n.last, "order")
		wantBlame(t, n.first, "stuck idle", `a large message from camera to "$share/s/t/a" waits at router A for credit from a receiver`)
		wantBlame(t, n.last)
	})
}

func TestStreamWait_NextRouters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newPatientNet(t)
		countWhole(n.session(n.first), "all", 10)
		countWhole(n.session(n.last), "all", 10)
		s := &streamSender{n.namedSession(n.first, "camera").MustSender("all", rawclient.SenderOptions{})}
		wait(1)
		n.Freeze("B")
		s.start(8 << 20)
		wait(1)
		wantStreams(t, n.first, "next-routers router B")
	})
}

// One message has the receiver, and the other has filled the session of both. The receiver is not to blame.
func TestStreamWait_LinksOfOneSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newPatientNet(t)
		countWhole(n.namedSession(n.first, "worker"), "q", 10)
		session := n.namedSession(n.first, "camera")
		first, second := session.MustSender("q", rawclient.SenderOptions{Name: "1"}), session.MustSender("q", rawclient.SenderOptions{Name: "2"})
		wait(1)
		n.begin(first, 200<<10)
		wait(1)
		(&streamSender{second}).start(50 << 20)
		wait(25)
		wantStreams(t, n.first, "earlier-message", "session")
		wantBlame(t, n.first,
			`a large message from camera to "q" waits at router A for room in the session of camera, which its other links have filled`,
			`a large message from camera to "q" waits at router A for an earlier large message to reach the receivers`)
	})
}

// Only so many streams of an address go to one router at a time.
func TestStreamWait_StreamLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newPatientNet(t)
		const streams = 17
		for range streams {
			countWhole(n.session(n.last), "q", 10)
			out := n.session(n.first).MustSender("q", rawclient.SenderOptions{})
			wait(1)
			n.begin(out, 200<<10)
		}
		wait(12)
		relayed := len(streamWaits(n.last))
		wantStreams(t, n.first, append(slices.Repeat([]string{"sender client"}, relayed), slices.Repeat([]string{"stream-link"}, streams-relayed)...)...)
		if !slices.ContainsFunc(n.first.Inside().Problems(), func(p measure.Problem) bool {
			return strings.HasSuffix(p.Text, "at router A for a free stream link to the next router")
		}) {
			t.Errorf("the problems are %+v", n.first.Inside().Problems())
		}
	})
}
