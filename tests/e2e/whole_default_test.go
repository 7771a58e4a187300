package e2e

import (
	"strings"
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestWholeDefault_BrokenUploadReachesNobody(t *testing.T) {
	for _, attributes := range []string{"", "workQueue: yes", "distribution: multicast", "distribution: topic"} {
		t.Run(attributes, func(t *testing.T) {
			ways(t, withAddressQ(t, 0, attributes), func(n *network, from, to *bubble.Router) {
				in := to.Receiver("in", "q", 10)
				wait(10)
				breakUpload(from, in, 1_000_000, peer.Transfer)
				wait(1)
				if got := in.All("transfer"); len(got) != 3 {
					n.T.Errorf("the receiver has %d transfers, want the 3 small messages", len(got))
				}
				in.Write(peer.Accept(0), peer.Accept(1), peer.Accept(2))
				wait(1)
				wantStreamCounts(n.T, to, 0, 0)
			})
		})
	}
}

// Only the sender's router reports the wait.
func TestWholeDefault_StalledSenderIsAProblem(t *testing.T) {
	ways(t, withAddressQ(t, 0, ""), func(n *network, from, to *bubble.Router) {
		in := to.Receiver("in", "q", 1)
		wait(1)
		out := from.Sender("camera", "q")
		wait(1)
		uploadTo(in, out, peer.Settled(0, 0), peer.Message(make([]byte, 300_000)))
		wait(30)
		wantRootProblems(n, "while the sender is silent", "waiting-stream q [camera]")
		if list := from.Inside().Problems(); len(list) != 1 || !strings.Contains(list[0].Advice, "wholeBytes: 0") {
			n.T.Errorf("the sender's router has the problems %+v", list)
		}
		out.Write(peer.Next(0))
		wait(1)
		in.Until("the message is complete", "transfer !more")
		wait(10)
		wantRootProblems(n, "afterwards")
	})
}

func TestWholeDefault_ReloadTurnsGatheringOff(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in, out := r.Receiver("in", "q", 10), r.Sender("out", "q")
		for id, c := range []struct {
			section config.Address
			aborts  uint64
		}{
			{config.Address{Prefix: "q"}, 0},
			{config.Address{Prefix: "q", StreamAll: true}, 1},
			{config.Address{Prefix: "q"}, 1},
		} {
			r.ReloadWith(c.section)
			uploadTo(in, out, peer.Settled(0, uint32(id)), peer.Message(make([]byte, 300_000)))
			out.Write(peer.Abort(0))
			in.WantAnything()
			wantStreamCounts(t, r, c.aborts, 0)
		}
	})(t)
}

func TestWholeDefault_DiffersFromZeroInAMesh(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		m.Router("A").ReloadWith(config.Address{Prefix: "q", StreamAll: true})
		m.Router("B").ReloadWith(config.Address{Prefix: "q"})
		wait(60)
		for _, r := range m.Routers() {
			if list := r.Inside().Problems(); len(list) != 1 || !strings.Contains(list[0].Text, "wholeBytes") {
				t.Errorf("router %s has the problems %+v", r.ID, list)
			}
		}
	})(t)
}

// A sender above half of its memory share has small jobs of several frames gathered. They are accepted like jobs of one frame.
func TestWholeDefault_SmallJobIsAcceptedWhenMemoryIsTight(t *testing.T) {
	for quarters, accepted := range map[int64]bool{3: true, 6: false} {
		bubbles(func(t *testing.T) {
			r := bubble.New(t, withAddressQ(t, 128<<20, "workQueue: yes\nacceptWhen: queued"))
			in, out := r.Receiver("in", "q", 0), r.Sender("out", "q")
			holder := r.Incoming(0).Conn().Holder()
			tight := r.Memory().Share() * 5 / 8
			beyond := r.Memory().Share()*quarters/4 - tight // reserved, so that the router goes on reading
			holder.Charge(tight)
			defer holder.Charge(-tight)
			holder.Reserve(beyond)
			defer holder.Reserve(-beyond)
			job := peer.Message(make([]byte, 10_000))
			out.Write(peer.With(peer.More(peer.Transfer(0, 0)), job[:5000]))
			out.Write(peer.With(peer.Next(0), job[5000:]))
			wait(1)
			if got := len(out.All("disposition state=accepted")) == 1; got != accepted {
				t.Errorf("at %d quarters of the share, the job is accepted: %t", quarters, got)
			}
			in.Write(peer.Flow(0, 0, 1))
			in.Until("the job", "transfer !more")
			in.Write(peer.Accept(0))
		})(t)
	}
}
