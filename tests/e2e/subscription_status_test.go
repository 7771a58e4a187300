package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestSubscriptions_Counts(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		p.far.Receiver("plain", "t/a", 10)
		p.far.Receiver("wildcard", "t/*", 10)
		p.far.Receiver("unlisted", "all", 10)
		selector := encoding.Described{Descriptor: amqp.Symbol("apache.org:selector-filter:string"), Value: "JMSType='x'"}
		filters, _ := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("s"), Value: selector}})
		in := p.far.Connect("selective")
		for i, source := range []string{"t/a", "$share/s/t/a", "$share/s/t/a"} {
			a := Receiving(fmt.Sprint(i), uint32(i), source)
			a.Source.Filter = filters
			in.Attach(a)
		}
		publishOn(p.near.Connect("out"), "t/a").send(true, &messaging.Message{Properties: &messaging.Properties{Subject: "x"}}, &messaging.Message{}, &messaging.Message{})
		publishOn(p.near.Connect("unwanted"), "t/b/c").send(true, &messaging.Message{})
		wait(1)
		sums, unmatched := map[string][3]uint64{}, uint64(0)
		for _, r := range p.routers {
			snapshot := r.Inside().Snapshot()
			unmatched += snapshot.Unmatched
			for _, s := range snapshot.Subscriptions {
				name := fmt.Sprint(s.Kind, " ", s.Address, " ", s.Share, s.Container, " ", s.Filter)
				sum := sums[name]
				sums[name] = [3]uint64{sum[0] + uint64(s.Receivers), sum[1] + s.Matched, sum[2] + s.Unmatched}
			}
			wantProblems(p.T, "all routers support topics", r)
		}
		var got []string
		for name, sum := range sums {
			got = append(got, fmt.Sprint(name, sum))
		}
		want := []string{"address t/a plain [1 3 0]", "address t/a selective JMSType = 'x'[1 1 2]", "shared t/a s JMSType = 'x'[2 1 2]", "wildcard t/* wildcard [1 3 0]"}
		if slices.Sort(got); !slices.Equal(got, want) || unmatched != 1 {
			p.Errorf("%q, %d unmatched", got, unmatched)
		}
	})
}

func TestProblems_WrongDistribution(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topicOptions)
		for i, c := range []struct {
			source     string
			capability amqp.Symbol
			subject    string
		}{
			{"t/a", "queue", "t/a"},
			{"#", "other", "#"}, {"*/alarm", "other", "*/alarm"}, {"q/#", "other", "q/#"}, {"t/queue/*", "other", "t/queue/*"},
			{"q", "queue", ""}, {"q", "topic", ""}, {"all", "topic", ""}, {"t/#", "topic", ""}, {"t/a", "shared", ""}, {"$share/s/q", "other", ""},
		} {
			in, a := r.Connect(fmt.Sprint("in", i)), Receiving("in", 0, c.source)
			a.Source.Capabilities = []amqp.Symbol{c.capability}
			in.Attach(a)
			var want []string
			if c.subject != "" {
				want = append(want, "wrong-distribution "+c.subject)
			}
			wait(12)
			wantProblems(t, fmt.Sprint(c), r, want...)
			in.Write(Detach(0, true))
			wait(2)
			wantProblems(t, "the receiver has gone", r)
		}
	})
}

func TestProblems_NoTopicSupport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.NewMesh(t, topicOptions, "A").Router("A")
		neighbor(t, r)
		wantProblems(t, "there are no subscriptions", r)
		r.Receiver("in", "t/#", 10)
		wait(1)
		wantProblems(t, "the neighbour is Qpid Dispatch", r, "no-topic-support QDR")
	})
}

func TestProblems_InUseBeforeTopicSection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var section config.Address
		o := topicOptions
		o.Configure = func(c *config.Config) {
			section = c.Addresses[slices.IndexFunc(c.Addresses, func(a config.Address) bool { return a.Prefix == "t" })]
			c.Addresses = nil
		}
		m := bubble.NewMesh(t, o, "A", "B").Line()
		m.Settle()
		a, b := m.Router("A"), m.Router("B")
		plain, wildcard := b.Receiver("plain", "t/a", 10), b.Receiver("wildcard", "t/#", 10)
		wait(12)
		wantProblems(t, "without topics, # is plain text", b)
		for _, r := range []*bubble.Router{a, b} {
			if _, err := r.Inside().Rules.CreateAddress(section); err != nil {
				t.Fatal(err)
			}
		}
		b.Receiver("new", "t/b", 10)
		wait(2)
		for _, r := range []*bubble.Router{a, b} {
			wantProblems(t, "the old receivers stay", r, "wrong-distribution t/#", "wrong-distribution t/a")
		}
		plain.Goodbye()
		wildcard.Goodbye()
		wait(2)
		wantProblems(t, "they have gone", a)
		wantProblems(t, "they have gone", b)
	})
}

func TestProblems_WildcardWithoutTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Receiver("in", "t/#", 10)
		r.Connect("out").Attach(Sending("out", 0, "t/a"))
		wantProblems(t, "the sender has just attached", r)
		wait(25)
		if p := r.Inside().Problems(); len(p) != 1 || !strings.Contains(p[0].Advice, `"t/#" needs an address section with pattern: "t/#"`) {
			t.Errorf("%+v", p)
		}
	})
}

func TestProblems_RefusedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Vhosts = topicRules(true, "t/*", "_$sluice.1/#", "_edge/E")
		m := bubble.NewMesh(t, o, "A")
		e := m.AddEdge(topicOptions, "E")
		e.Join(m.Router("A"))
		m.Settle()
		for _, source := range []string{"t/*", "t/c/d", "q"} {
			e.Receiver(source, source, 10)
		}
		plain := e.Receiver("plain", "t/a/b", 10)
		wait(2)
		wantProblems(t, "the rules are too narrow", e, "refused-topic t/a/b", "refused-topic t/c/d")
		plain.Goodbye()
		wait(2)
		wantProblems(t, "one receiver has gone", e, "refused-topic t/c/d")
		if err := m.Router("A").Policies().SetVhost(topicRules(true, "t/#", "_$sluice.1/#", "_edge/E")[0]); err != nil {
			t.Fatal(err)
		}
		wait(20)
		wantProblems(t, "the rules allow it", e)
	})
}

// An edge router retries a refused link at growing intervals. A client that attaches in between is affected too.
func TestProblems_RefusedTopicOfAReturningClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Vhosts = everybody(func(g *config.Group) { g.Sources, g.Targets = []string{"_edge/E"}, []string{"open"} })
		m := bubble.NewMesh(t, o, "A")
		e := m.AddEdge(topicOptions, "E")
		e.Join(m.Router("A"))
		m.Settle()
		jms := Sending("jms", 2, "news")
		jms.Target.Target.Capabilities = []amqp.Symbol{"topic"}
		for _, stay := range []int{70, 0} {
			client := e.Connect("client")
			client.Write(Receiving("in", 0, "t/in"), Sending("out", 1, "t/out"), jms)
			wait(2)
			wantProblems(t, "the client has attached", e, "refused-topic t/in", "refused-topic news", "refused-topic t/out")
			wait(stay)
			client.Goodbye()
			wait(2)
			wantProblems(t, "the client has gone", e)
		}
	})
}
