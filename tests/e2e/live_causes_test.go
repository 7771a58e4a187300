package e2e

import (
	"fmt"
	"strings"
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// senderWaits adds the peers that the links of sending clients wait for.
func (p *liveReport) senderWaits(r *bubble.Router) {
	for _, l := range liveLinks(r) {
		if l.In && !r.Inside().Find(l.Connection).Role.BetweenRouters() {
			p.add("sender", l, "WaitsForPeer")
		}
	}
}

func TestLive_NamesTheReceiversThatSendersWaitFor(t *testing.T) {
	for name, c := range map[string]struct {
		address   string
		receivers func(a, b *bubble.Router)
		want      string
	}{
		"queue at another router": {"q", func(_, b *bubble.Router) { b.Receiver("far", "q", 0) }, "{WaitsForPeer=[router B]}"},
		"only the holder of the messages": {"q", func(a, _ *bubble.Router) {
			a.Receiver("holder", "q", 10)
			a.Receiver("idle", "q", 0)
		}, "{WaitsForPeer=[holder]}"},
		"only the slow subscriber": {"t/a", func(a, _ *bubble.Router) {
			a.Receiver("slow", "t/#", 0)
			a.Receiver("elsewhere", "t/b", 0)
		}, "{WaitsForPeer=[slow]}"},
		"subscriber at another router": {"all", func(_, b *bubble.Router) { b.Receiver("far", "all", 100) }, "{WaitsForPeer=[router B]}"},
	} {
		t.Run(name, func(t *testing.T) {
			withLiveReport(t, func(t *testing.T, p *liveReport) {
				m := bubble.NewMesh(t, tightOptions, "A", "B").Line()
				a := m.Router("A")
				c.receivers(a, m.Router("B"))
				m.Soon()
				out := a.Connect("out")
				out.Attach(peer.Sending("out", 0, c.address))
				m.Soon()
				sendSized(out, 4, 10)
				wait(21)
				p.senderWaits(a)
				p.want("sender " + c.want)
			})
		})
	}
}

func TestLive_NamesAtMostThreeReceivers(t *testing.T) {
	for _, address := range []string{"q", "all"} {
		withLiveReport(t, func(t *testing.T, _ *liveReport) {
			r := bubble.New(t, tightOptions)
			for i := range 5 {
				r.Receiver(fmt.Sprint("in", i), address, 0).Attach(peer.Receiving("second", 1, address))
			}
			sendSized(r.Sender("out", address), 4, 10)
			wait(21)
			names := map[string]bool{}
			for _, l := range liveLinks(r) {
				if l.In {
					for _, name := range l.WaitsForPeer {
						names[name] = true
					}
					if len(l.WaitsForPeer) != 3 {
						t.Errorf("%s: the sender waits for %v", address, l.WaitsForPeer)
					}
				}
			}
			if len(names) != 3 {
				t.Errorf("%s: the different names are %v", address, names)
			}
		})
	}
}

func TestLive_UplinkRefusals(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}}}
		strict := o
		strict.Vhosts = everybody(func(g *config.Group) { g.Sources, g.Targets = []string{"_edge/E"}, []string{"open"} })
		m := bubble.NewMesh(t, strict, "A")
		e := m.AddEdge(o, "E")
		e.Join(m.Router("A"))
		m.Soon()
		e.Connect("subscriber").Write(peer.Receiving("in", 0, "t/in"))
		e.Connect("worker").Write(peer.Receiving("in", 0, "jobs"))
		e.Connect("publisher").Attach(peer.Sending("out", 0, "t/out"))
		e.Connect("producer").Attach(peer.Sending("out", 0, "q"))
		wait(21)
		for _, problem := range e.Inside().Problems() {
			text, _, _ := strings.Cut(problem.Text, ": ")
			p.note(problem.Kind, text)
		}
		p.want(`
			no-receivers 1 sender waits at router E, because the interior router refuses its link to "q"
			refused-topic clients of "t/in" at edge router E get no messages from other routers, because the interior router refuses the link
			refused-topic clients of "t/out" at edge router E reach no receivers at other routers, because the interior router refuses the link`)
	})
}

// The sender has a receiver at its edge router, so it does not wait, and nothing else shows that the other sites miss its messages.
func TestLive_UplinkRefusesAMulticastAddress(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		o := bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast}}}
		strict := o
		strict.Vhosts = everybody(func(g *config.Group) { g.Sources, g.Targets = []string{"_edge/E", "all/out"}, []string{"open"} })
		m := bubble.NewMesh(t, strict, "A")
		e := m.AddEdge(o, "E")
		e.Join(m.Router("A"))
		m.Soon()
		e.Receiver("deaf", "all/in", 10)
		e.Receiver("local", "all/out", 10)
		e.Connect("served").Attach(peer.Sending("out", 0, "all/out"))
		e.Connect("waiting").Attach(peer.Sending("out", 0, "all/none"))
		wait(21)
		for _, problem := range e.Inside().Problems() {
			text, _, _ := strings.Cut(problem.Text, ": ")
			p.note(problem.Kind, text)
		}
		p.want(`
			no-receivers 1 sender waits at router E, because the interior router refuses its link to "all/none"
			refused-topic clients of "all/in" at edge router E get no messages from other routers, because the interior router refuses the link
			refused-topic clients of "all/out" at edge router E reach no receivers at other routers, because the interior router refuses the link`)
	})
}

// A login that finds a free place, such as that of "sluice stat", says nothing about the client that was turned away.
func TestLive_ConnectionLimitOutlastsALogin(t *testing.T) {
	bubbles(func(t *testing.T) {
		vhosts := everybody(func(*config.Group) {})
		vhosts[0].MaxConnections = 1
		r := bubble.New(t, bubble.Options{Vhosts: vhosts})
		first, refused := r.Connect("first"), r.Dial()
		refused.Write(peer.Header(frames.ProtoAMQP), peer.Open("refused"))
		refused.WantHeader("", frames.ProtoAMQP)
		refused.Until("the vhost is full", "close")
		refused.Drop()
		first.Drop()
		r.Connect("stat")
		wait(21)
		if got := r.Inside().Problems(); len(got) != 1 || !strings.Contains(got[0].Text, "the limit maxConnections of vhost") {
			t.Errorf("got %+v, want one problem that names the limit", got)
		}
		wait(120)
		if got := r.Inside().Problems(); len(got) > 0 {
			t.Errorf("two minutes after the last refusal: %+v", got)
		}
	})(t)
}

func TestLive_RedeliveryQuota(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames, PipeBytes: 16 << 20, Addresses: []config.Address{{Prefix: "q", Redeliver: true}}})
		r.Memory().SetLimit(16 << 20)
		r.Receiver("holder", "q", 1000)
		sendSizedWhile(r.Sender("out", "q"), 100_000, func(sent uint32) bool { return sent < 100 && r.Address("q").Measure().Waiting == 0 })
		wait(21)
		for _, problem := range r.Inside().Problems() {
			if before, _, found := strings.Cut(problem.Text, " has not settled"); found && problem.Kind == "redelivery-quota" {
				p.note(problem.Peers, before)
			}
		}
		p.want(`[holder] messages for "q" wait at router router, because holder`)
	})
}

func TestLive_ViewsOfTLSConnections(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m := bubble.NewMesh(t, bubble.Options{})
		m.Enroll()
		hub, edge := m.Add(bubble.Options{}, "hub"), m.AddEdge(bubble.Options{}, "edge")
		edge.Join(hub)
		wait(2)
		hub.Connect("plain")
		for _, r := range []*bubble.Router{hub, edge} {
			seen := map[string]bool{}
			for _, id := range r.Inside().Connections() {
				if c, _ := r.Inside().Connection(id); !seen[c.Container] {
					seen[c.Container] = true
					p.add(r.ID, c, "In Container TLS TLSProto SASL User Authenticated")
					if c.PeerCertificate != nil {
						p.note("certificate of", c.PeerCertificate.Subject.CommonName, "cipher", strings.HasPrefix(c.TLSCipher, "TLS_"))
					}
				}
			}
		}
		p.want(`
			hub {Container=edge In=true Authenticated=true User=edge SASL=EXTERNAL TLS=true TLSProto=TLSv1.3}
			certificate of edge cipher true
			hub {Container=plain In=true User=anonymous}
			edge {Container=hub Authenticated=true User=hub SASL=EXTERNAL TLS=true TLSProto=TLSv1.3}
			certificate of hub cipher true`)
	})
}
