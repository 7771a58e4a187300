package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

var sensorTopics = bubble.Options{Addresses: []config.Address{{Prefix: "sensors", Distribution: "topic", WaitingHighCount: 20, WaitingLowCount: 10}}}

// rootProblems lists the problems of a network as stat and the console do: each cause once, without its effects.
func rootProblems(n *network) (list []string) {
	synctest.Wait()
	var all []measure.Problem
	hidden := map[string]bool{}
	for _, id := range []string{"A", "B", "E", "F"} {
		for _, p := range n.at(id).Inside().Problems() {
			all = append(all, p)
			for _, cause := range p.Explains {
				hidden[cause] = true
			}
		}
	}
	for _, p := range all {
		if p.Cause == "" || !hidden[p.Cause] {
			hidden[p.Cause], list = true, append(list, fmt.Sprint(p.Kind, " ", p.Name, " ", p.Peers))
		}
	}
	return list
}

func wantRootProblems(n *network, why string, want ...string) {
	n.T.Helper()
	if got := rootProblems(n); !slices.Equal(got, want) {
		n.T.Errorf("%s: the problems are %q, want %q", why, got, want)
	}
}

// A pacedReceiver accepts what has arrived, and grants credit for one step at a time.
type pacedReceiver struct {
	*peer.Peer
	got uint32
}

func (r *pacedReceiver) step(credit uint32) {
	for range r.All("transfer") {
		r.Write(peer.Accept(r.got))
		r.got++
	}
	r.Write(peer.Flow(0, r.got, credit))
}

// blockers are those that the client's sender at a router waits for.
func blockers(r *bubble.Router) (names []string) {
	for _, id := range r.Inside().Links() {
		if l, ok := r.Inside().Link(id); ok && l.In && l.Container == "publisher" {
			names = append(names, l.WaitsForPeer...)
		}
	}
	return names
}

// A subscriber that holds up a topic is one problem, wherever it is, and its publisher's link names the way to it.
func TestProblems_SubscriberSetsThePace(t *testing.T) {
	slow.Test(t)
	const topic = "sensors/hall"
	for _, way := range []struct{ from, to, blocker string }{
		{"A", "A", "slow"}, {"A", "B", "router B"}, {"A", "E", "edge router E"}, {"E", "F", "router A"},
	} {
		for source, name := range map[string]string{topic: topic, "sensors/#": "sensors/#", "$share/s/sensors/#": "$share/s/sensors/#"} {
			for credit, kind := range []measure.ProblemKind{measure.StuckReceiver, measure.SlowSubscriber} {
				t.Run(fmt.Sprintf("%s-%s/%s/%s", way.from, way.to, source, kind), bubbles(func(t *testing.T) {
					n := edgeNetwork(t, sensorTopics)
					for _, id := range []string{"A", "B", "E", "F"} {
						n.at(id).Inside().StuckAfter(10 * time.Second)
					}
					slow := &pacedReceiver{Peer: n.at(way.to).Receiver("slow", source, 0)}
					healthy := &pacedReceiver{Peer: n.at("A").Receiver("healthy", "sensors/*", 1000)}
					n.Soon()
					out := n.at(way.from).Sender("publisher", topic)
					for id := range uint32(100) {
						out.Write(peer.With(peer.Transfer(0, id), peer.Text("m")))
					}
					run := func(seconds int, credit uint32) {
						for range seconds {
							slow.step(credit)
							healthy.step(1000)
							out.WantAnything()
							time.Sleep(time.Second)
							synctest.Wait()
						}
					}
					run(8, uint32(credit))
					wantRootProblems(n, "at first")
					run(14, uint32(credit))
					wantRootProblems(n, "for long", fmt.Sprintf("%s %s [slow]", kind, name))
					if got := blockers(n.at(way.from)); !slices.Equal(got, []string{way.blocker}) {
						t.Errorf("the publisher waits for %q, want %s", got, way.blocker)
					}
					run(6, 1000)
					wantRootProblems(n, "when it has caught up")
				}))
			}
		}
	}
}

func TestProblems_Flapping(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		for i := range 3 {
			wantRootProblems(n, fmt.Sprint("after ", i, " breaks"))
			n.up.Lose()
			wait(20)
		}
		wantRootProblems(n, "after three breaks", "flapping-connection A - E [A]")
		wait(5 * 60)
		wantRootProblems(n, "when it has held")
	})(t)
}

func TestProblems_StallsAreFlapping(t *testing.T) {
	bubbles(func(t *testing.T) {
		m, path := bubble.NewMesh(t, bubble.Options{}, "A", "B"), &bubble.Link{RTT: time.Millisecond}
		m.SetLink(path)
		m.Line()
		for i := range 3 {
			wantProblems(t, fmt.Sprint("after ", i, " stalls"), m.Router("A"))
			path.Stall(8 * time.Second)
			wait(25)
		}
		wantProblems(t, "after three stalls", m.Router("A"), "flapping-connection A - B")
	})(t)
}

func TestProblems_CleanStop(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		for range 3 {
			m.Router("A").Stop()
			wait(30)
			wantProblems(t, "during maintenance", m.Router("B"))
			m.Router("A").Restart()
			wait(10)
		}
		m.Router("A").Stop()
		wait(11 * 60)
		wantProblems(t, "when it stays away", m.Router("B"), "failing-connector cable0")
	})(t)
}

// The routers behind one that is restarted are out of reach for a moment.
func TestProblems_RestartOfTheOnlyPath(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		m.Router("B").Stop()
		wait(10)
		wantProblems(t, "for a moment", m.Router("A"))
		wait(20)
		wantProblems(t, "for long", m.Router("A"), "lost-router C")
	})(t)
}

func TestProblems_FailedReload(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.ReloadFailed(errors.New("x.conf:3: no such distribution"))
		wait(3600)
		wantProblems(t, "after a failure", r, "failed-reload router")
		if text := r.Inside().Problems()[0].Text; !strings.HasSuffix(text, "x.conf:3: no such distribution)") {
			t.Error(text)
		}
		r.ReloadWith()
		wantProblems(t, "after a success", r)
	})(t)
}

func TestProblems_MisspeltTopic(t *testing.T) {
	for from, publisher := range map[string]string{"A": "out", "E": "edge router E"} {
		t.Run(from, bubbles(func(t *testing.T) {
			n := edgeNetwork(t, sensorTopics)
			n.f.Receiver("in", "sensors/*/temperature", 10)
			n.f.Receiver("in", "sensors/hall1/noise", 10)
			n.Soon()
			for _, normal := range []string{"sensors/hall/humidity", "sensors/hall2/noise", "sensors/hall/temperature"} {
				n.at(from).Connect("other").Attach(peer.Sending("out", 0, normal))
			}
			out := n.at(from).Connect("out")
			out.Attach(peer.Sending("out", 0, "sensors/hall/temperatrue"))
			wait(20)
			wantRootProblems(n, "with a typo", "unmatched-topic sensors/hall/temperatrue ["+publisher+"]")
			out.Drop()
			wait(60)
			wantRootProblems(n, "when the publisher has left")
		}))
	}
}

func TestProblems_AdviceWithoutReceivers(t *testing.T) {
	for address, want := range map[string]string{"ordres": `Did you mean "orders"`, strings.Repeat("a", 5000): "at most 4094 bytes"} {
		bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
			m.Router("B").Receiver("in", "orders", 1)
			m.Router("A").Connect("out").Attach(peer.Sending("out", 0, address))
			wait(20)
			if list := m.Router("A").Inside().Problems(); len(list) != 1 || !strings.Contains(list[0].Advice, want) || list[0].Command != "sluice stat addresses --all" {
				t.Errorf("want %s: %+v", want, list)
			}
		})(t)
	}
}

func TestProblems_BrokenHandshake(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		for range 3 {
			wantProblems(t, "a broken connection", r)
			p := r.Dial()
			p.Write(peer.Header(frames.ProtoSASL))
			p.WantHeader("", frames.ProtoSASL)
			p.Until("", "sasl-mechanisms")
			p.Drop()
		}
		wantProblems(t, "a client that finds no mechanism", r, "refused-login ")
		r.Connect("client")
		wantProblems(t, "after a login from its host", r)
	})(t)
}

func TestOldestUnsettled_OnlyAtTheReceiversRouter(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		n.f.Receiver("in", "q", 1)
		n.Soon()
		n.e.Sender("out", "q").Write(peer.With(peer.Transfer(0, 0), peer.Text("m")))
		wait(60)
		for _, id := range []string{"E", "A", "B", "F"} {
			if age := n.at(id).Inside().Snapshot().OldestUnsettled; (age > 0) != (id == "F") {
				t.Errorf("at %s: %v", id, age)
			}
		}
	})(t)
}

func TestDrops_NotForAbandonedManagementReplies(t *testing.T) {
	for _, target := range []string{"$management", "_topo/0/B/$management", "_edge/F/$management"} {
		t.Run(target, bubbles(func(t *testing.T) {
			n := edgeNetwork(t, bubble.Options{})
			p, replyTo := requester(n.at("A"), "stat", 10, 100)
			p.Write(peer.Sending("requests", 1, target))
			n.Soon()
			p.Until("management takes requests", "flow handle=1")
			p.Write(peer.Detach(0, true))
			n.Soon()
			p.Write(peer.With(peer.Transfer(1, 0), encoded(t, &messaging.Message{
				Properties:            &messaging.Properties{ReplyTo: replyTo},
				ApplicationProperties: encoding.Map{{Key: "operation", Value: "GET-TYPES"}},
			})))
			wait(30)
			p.Until("the request has been served", "disposition")
			wantDrops(n, n.at("A"), 0, 0)
		}))
	}
}

func TestLinksBlocked_NotReceiversThatFetch(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in, out := r.Receiver("in", "q", 1), r.Sender("out", "q")
		want := func(why string, blocked int) {
			t.Helper()
			wait(20)
			if got := r.Inside().Overview().Totals.Blocked; got != blocked {
				t.Errorf("%s: %d links are blocked, want %d", why, got, blocked)
			}
		}
		out.Write(peer.With(peer.Transfer(0, 0), peer.Text("m")))
		want("while it works", 0)
		in.Write(peer.Accept(0))
		want("between two fetches", 0)
		out.Write(peer.With(peer.Transfer(0, 1), peer.Text("m")))
		want("when a message waits for it", 1)
	})(t)
}

// The topic is read from a message that still waits, and not from the first of its run, whose memory has been released.
func TestBacklog_NamesTopicOfWaitingMessage(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "A", "B").Line()
		far := m.Router("B")
		in := far.Receiver("in", "t/#", 0)
		m.Settle()
		topics := []string{"t/a", "t/second", "t/bb", "t/the/fourth"}
		publishOn(m.Router("A").Connect("out"), "").send(true, addressedTo(topics...)...)
		for n, want := range topics {
			wait(1)
			var got []string
			far.Inside().Shared.Table.Active(func(a *forward.Address) {
				for _, b := range a.Backlogs() {
					got = append(got, b.Topic)
				}
			})
			if !slices.Equal(got, []string{want}) {
				t.Errorf("after %d messages the backlog is of %q, want %s", n, got, want)
			}
			in.Write(peer.Flow(0, uint32(n), 1))
		}
	})(t)
}

func TestProblems_WildcardInMeshWithoutTopics(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		n.f.Receiver("pattern", "orders.*.created", 1)
		n.f.Receiver("literal", "a.*", 1)
		n.Soon()
		n.e.Sender("out", "a.*").Write(peer.With(peer.Settled(0, 0), peer.Text("m")))
		wait(25)
		wantProblems(t, "only one has got nothing", n.f, "wrong-distribution orders.*.created")
	})(t)
}
