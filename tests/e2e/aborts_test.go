package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// withAddressQ returns the options of routers whose address q has these attributes, one a line.
func withAddressQ(t *testing.T, memoryLimit int64, attributes string) bubble.Options {
	file := loadConfig(t, "address {\nprefix: q\n"+attributes+"\n}\n")
	return bubble.Options{MemoryLimit: memoryLimit, Configure: func(c *config.Config) {
		c.Addresses = file.Addresses
		c.Router.StuckDelivery = 30 * time.Second
	}}
}

// uploadTo sends all but the last frame of a message, while in reads.
func uploadTo(in, out *peer.Peer, first *frames.Transfer, payload []byte) {
	for part := range slices.Chunk(payload, 16_000) {
		out.Write(peer.With(peer.More(first), part))
		first = peer.Next(0)
		in.WantAnything()
	}
}

// breakUpload aborts a message to q after size bytes, while in reads, and then sends three small messages.
func breakUpload(from *bubble.Router, in *peer.Peer, size int, transfer func(handle, id uint32) *frames.Transfer) {
	wait(1)
	out := from.Sender("out", "q")
	wait(1)
	uploadTo(in, out, transfer(0, 0), peer.Message(make([]byte, 2*size))[:size])
	out.Write(peer.Abort(0))
	wait(1)
	for id := range uint32(3) {
		out.Write(peer.With(transfer(0, id+1), peer.Text("small")))
	}
}

func wantStreamCounts(t testing.TB, r *bubble.Router, aborted, fallbacks uint64) {
	t.Helper()
	if s := r.Inside().Overview(); s.Aborted != aborted || s.StreamFallbacks != fallbacks {
		t.Errorf("router %s counts %d aborts and %d fallbacks, want %d and %d", r.ID, s.Aborted, s.StreamFallbacks, aborted, fallbacks)
	}
}

// wantStuck checks that the router's worst problem is a stuck receiver, and that its text and advice contain these words.
func wantStuck(t testing.TB, r *bubble.Router, text, advice string) {
	t.Helper()
	list := r.Inside().Problems()
	if len(list) == 0 {
		t.Fatal("there is no problem")
	}
	p := list[0]
	if p.Kind != measure.StuckReceiver || !strings.Contains(p.Text, text) || !strings.Contains(p.Advice, advice) {
		t.Errorf("%s: %s. %s\nwant a stuck receiver with %q and %q", p.Kind, p.Text, p.Advice, text, advice)
	}
}

func TestAbort_NamesTheRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		attributes   string
		memoryLimit  int64
		size         int
		fallbacks    uint64
		text, advice string
	}{
		"turned off": {"workQueue: yes\nwholeBytes: 0", 0, 300_000, 0, "has wholeBytes: 0", "Remove that setting"},
		"default":    {"distribution: closest", 0, 5_000_000, 0, "larger than wholeBytes", "Raise wholeBytes"},
		"too large":  {"workQueue: yes\nwholeBytes: 256Ki", 0, 400_000, 0, "larger than wholeBytes", "Raise wholeBytes"},
		"topic":      {"distribution: topic\nwholeBytes: 256Ki", 0, 400_000, 0, "larger than wholeBytes", "Raise wholeBytes"},
		"no memory":  {"workQueue: yes\nwholeBytes: 32Mi", 32 << 20, 8_000_000, 1, "despite wholeBytes", "Raise memoryLimit"},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, withAddressQ(t, c.memoryLimit, c.attributes))
			breakUpload(r, r.Receiver("in", "q", 1), c.size, peer.Transfer)
			wait(40)
			wantStreamCounts(t, r, 1, c.fallbacks)
			wantStuck(t, r, c.text, c.advice)
		}))
	}
}

// Most libraries lose the credit of an aborted delivery. Qpid JMS has credit left, but settles nothing any more.
func TestAbort_ReceiverStops(t *testing.T) {
	bubble.StreamAll(t)
	for name, c := range map[string]struct {
		attributes string
		credit     uint32
		transfer   func(handle, id uint32) *frames.Transfer
	}{
		"no credit":   {"workQueue: yes", 1, peer.Transfer},
		"no outcomes": {"workQueue: yes", 1000, peer.Transfer},
		"timeouts":    {"workQueue: yes\nunsettledTimeoutSeconds: 5", 1000, peer.Transfer},
		"pre-settled": {"distribution: multicast", 2, peer.Settled},
		"skipped":     {"distribution: multicast\nmulticastPatienceSeconds: 5", 1, peer.Transfer},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, withAddressQ(t, 0, c.attributes))
			breakUpload(r, r.Receiver("in", "q", c.credit), 300_000, c.transfer)
			wait(40)
			for range 10 {
				wait(3)
				wantStuck(t, r, "aborted delivery", "Remove that setting")
			}
			if list := problems(r); slices.Contains(list, "failing-messages q") {
				t.Errorf("the receiver is also blamed: %q", list)
			}
		}))
	}
}

// Only the receiver's router counts the abort, and its problem explains the waiting at the other routers.
func TestAbort_AcrossTheMesh(t *testing.T) {
	bubble.StreamAll(t)
	ways(t, withAddressQ(t, 0, "workQueue: yes"), func(n *network, from, to *bubble.Router) {
		in := to.Receiver("in", "q", 1)
		breakUpload(from, in, 300_000, peer.Transfer)
		wait(45)
		wantRootProblems(n, "after the abort", "stuck-receiver q [in]")
		wantStuck(n.T, to, "aborted delivery", "Remove that setting")
		wantStreamCounts(n.T, to, 1, 0)
		if from != to {
			wantStreamCounts(n.T, from, 0, 0)
		}
		in.Write(peer.Flow(0, 1, 10))
		wait(1)
		in.Write(peer.Accept(1), peer.Accept(2), peer.Accept(3))
		wait(10)
		wantRootProblems(n, "when it has gone on")
	})
}

func TestAbort_IsNotBlamedWrongly(t *testing.T) {
	bubble.StreamAll(t)
	run := func(name, attributes string, test func(*testing.T, *bubble.Router, *peer.Peer)) {
		t.Run(name, bubbles(func(t *testing.T) {
			r := bubble.New(t, withAddressQ(t, 0, "workQueue: yes\n"+attributes))
			test(t, r, r.Receiver("in", "q", 4))
		}))
	}
	run("the receiver goes on", "", func(t *testing.T, r *bubble.Router, in *peer.Peer) {
		breakUpload(r, in, 300_000, peer.Transfer)
		wait(1)
		in.Write(peer.Accept(1), peer.Accept(2), peer.Accept(3))
		wait(60)
		wantProblems(t, "when it has settled all", r)
		r.Sender("later", "q").Write(peer.With(peer.Transfer(0, 0), peer.Text("small")))
		wait(40)
		wantStuck(t, r, "gives no credit", "Close its connection")
	})
	run("it hangs at a later job", "", func(t *testing.T, r *bubble.Router, in *peer.Peer) {
		breakUpload(r, in, 300_000, peer.Transfer)
		wait(1)
		in.Write(peer.Accept(1))
		wait(60)
		wantStuck(t, r, "does not settle them", "unsettledTimeoutSeconds")
	})
	run("it hangs at an earlier job", "", func(t *testing.T, r *bubble.Router, in *peer.Peer) {
		r.Sender("earlier", "q").Write(peer.With(peer.Transfer(0, 0), peer.Text("small")))
		breakUpload(r, in, 300_000, peer.Transfer)
		wait(60)
		wantStuck(t, r, "does not settle them", "unsettledTimeoutSeconds")
	})
	run("the upload was gathered", "wholeBytes: 1Mi", func(t *testing.T, r *bubble.Router, in *peer.Peer) {
		breakUpload(r, in, 300_000, peer.Transfer)
		wait(60)
		wantStreamCounts(t, r, 0, 0)
		wantStuck(t, r, "does not settle them", "unsettledTimeoutSeconds")
	})
}
