package e2e

import (
	"bytes"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// testFrameSize is the max-frame-size of the routers and of the receivers in this file.
const testFrameSize = 16 << 10

// connectWithFrameSize opens a connection whose peer accepts frames of testFrameSize.
func connectWithFrameSize(p *Peer, container string) *Peer {
	open := Open(container)
	open.MaxFrameSize = testFrameSize
	p.Handshake(open)
	return p
}

// receiveWithFrameSize returns a receiver of the address q, whose link has the given handle at the router.
func receiveWithFrameSize(r *bubble.Router, handle uint32) *Peer {
	p := connectWithFrameSize(r.Dial(), "in")
	p.BeginSession(0, Begin())
	if handle > 0 {
		p.Attach(Receiving("other", 0, "other"))
	}
	p.Attach(Receiving("in", handle, "q"))
	p.Write(Flow(handle, 0, 100))
	r.Mesh().Soon()
	return p
}

// fillFrames sends a message as Qpid Proton does: each frame is full, and repeats the fields of the first. It returns the
// number of frames.
func fillFrames(send func(*frames.Transfer, []byte), first *frames.Transfer, message []byte, frameSize int) (count int) {
	for ; len(message) > 0; count++ {
		t := *first
		n := min(len(message), rawclient.FullPayload(frameSize, t))
		t.More = n < len(message)
		send(&t, message[:n])
		message = message[n:]
	}
	return count
}

func writeTo(p *Peer) func(*frames.Transfer, []byte) {
	return func(t *frames.Transfer, payload []byte) { p.Write(With(t, payload)) }
}

// wantInFrames reads a message, and checks the number and the sizes of its frames.
func wantInFrames(p *Peer, message []byte, maxCount int) {
	p.T.Helper()
	var got []byte
	count := 0
	for more := true; more; count++ {
		f := p.Until("", "transfer")
		if size := frames.HeaderSize + len(f.Raw); size > testFrameSize {
			p.T.Fatalf("a frame has %d bytes, but the max-frame-size is %d", size, testFrameSize)
		}
		var t frames.Transfer
		got = append(got, f.Decode(&t)...)
		more = t.More
	}
	if !bytes.Equal(got, message) {
		p.T.Errorf("the message has changed: %d bytes arrived, and %d were sent", len(got), len(message))
	}
	if count > maxCount {
		p.T.Errorf("the message arrived in %d frames, want at most %d", count, maxCount)
	}
}

// A router splits only the first frame, whose fields and annotations are its own.
func TestFullFramesAreNotSplit(t *testing.T) {
	message := Message(bytes.Repeat([]byte("0123456789"), 40_000))
	check := func(first, last *bubble.Router) {
		in := receiveWithFrameSize(last, 1)
		sent := fillFrames(writeTo(first.Sender("out", "q")), Settled(0, 0), message, testFrameSize)
		wantInFrames(in, message, sent+len(first.Mesh().Routers()))
	}
	hops(t, bubble.Options{}, func(_ *bubble.Mesh, first, last *bubble.Router) { check(first, last) })
	t.Run("edge routers", bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "hub")
		first := m.AddEdge(bubble.Options{}, "first")
		last := m.AddEdge(bubble.Options{}, "last")
		first.Join(m.Router("hub"))
		last.Join(m.Router("hub"))
		m.Settle()
		check(first, last)
	}))
}

func TestRouteDoesNotSplitFullFrames(t *testing.T) {
	txn := encoding.BeginComposite(nil, encoding.DescTransactionalState)
	txn.Raw(encoding.AppendBinary(nil, []byte("txn")))
	for name, state := range map[string]messaging.DeliveryState{
		"plain": {}, "in a transaction": {Kind: messaging.StateTransactional, Raw: txn.End()},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
			addRoutes(t, m.Router("B"), orders...)
			broker := m.Router("B").Broker("broker")
			m.Soon()
			in := connectWithFrameSize(m.Router("A").Dial(), "in")
			in.BeginSession(0, Begin())
			in.Write(Receiving("other", 0, "other"), Receiving("in", 1, "orders"), Flow(1, 0, 1))
			channel, _ := attachAt(broker)
			broker.Until("", "flow link-credit=1")
			first := Settled(0, 0)
			first.State = state
			message := bytes.Repeat([]byte("0123456789"), 40_000)
			send := func(t *frames.Transfer, payload []byte) { broker.Write(With(t, payload).On(channel)) }
			wantInFrames(in, message, fillFrames(send, first, message, testFrameSize)+2)
		}))
	}
}

// The frames into which a router has cut larger ones still fit at the next router, where the handle takes one byte more.
func TestCutFramesAreNotSplitAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const largeFrame = 4 * testFrameSize
		m := bubble.NewMesh(t, bubble.Options{}, "B")
		first := m.Add(bubble.Options{Limits: config.Limits{MaxFrameSize: largeFrame}}, "A")
		m.Join("A", "B", 1)
		m.Settle()
		in := receiveWithFrameSize(m.Router("B"), 1)
		message := Message(bytes.Repeat([]byte("0123456789"), 60_000))
		sent := fillFrames(writeTo(first.Sender("out", "q")), Settled(0, 0), message, largeFrame)
		wantInFrames(in, message, 5*sent)
	})
}

// The frames that a router chooses for its clients are cut into frames between routers without a tiny remainder.
func TestChosenFramesLeaveNoRemainder(t *testing.T) {
	c, problems := config.LoadText("a.yaml", "listener: {host: localhost}", config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	chosen := c.Listeners[0].FrameSize(1<<30, 1<<30)
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "B")
		first := m.Add(bubble.Options{Limits: config.Limits{MaxFrameSize: chosen}}, "A")
		m.Join("A", "B", 1)
		m.Settle()
		in := receiveWithFrameSize(m.Router("B"), 1)
		message := Message(bytes.Repeat([]byte("0123456789"), 100_000))
		fillFrames(writeTo(first.Sender("out", "q")), Settled(0, 0), message, int(chosen))
		fullFrames := len(message) / testFrameSize
		wantInFrames(in, message, fullFrames*11/10)
	})
}

// §2.7.1: a payload that is a few bytes too large for one frame is split.
func TestNearlyFittingFramesAreSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxFrameSize: 2 * testFrameSize}})
		in := receiveWithFrameSize(r, 1)
		out := r.Sender("out", "q")
		message := Message(make([]byte, 3*testFrameSize))
		for excess := range 30 {
			sent := fillFrames(writeTo(out), Settled(0, uint32(excess)), message, testFrameSize+excess)
			wantInFrames(in, message, 2*sent)
		}
	})
}
