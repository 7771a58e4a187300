package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

const topicAnnotation = amqp.Symbol("x-opt-sluice.address")

var topicOptions = bubble.Options{Addresses: []config.Address{
	{Prefix: "t", Distribution: config.Topic}, {Prefix: "t/queue"}, {Prefix: "all", Distribution: config.Multicast},
}}

// topicOptionsWithoutKeeping end a named subscription with its last worker.
var topicOptionsWithoutKeeping = bubble.Options{Addresses: append(
	[]config.Address{{Prefix: "t", Distribution: config.Topic, KeepSubscription: -1}}, topicOptions.Addresses[1:]...,
)}

// A topicPath is a line of routers, with publishers at its near end and subscribers at its far end.
type topicPath struct {
	*testing.T
	near, far *bubble.Router
	routers   []*bubble.Router
}

// onTopicPaths runs a test at one router, over three, and with edge routers at both ends. Policies
// apply at the far end.
func onTopicPaths(t *testing.T, o bubble.Options, test func(topicPath)) {
	open := o
	open.Vhosts = nil
	for _, name := range []string{"one", "three", "edges"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var line []*bubble.Router
				if name == "one" {
					line = append(line, bubble.New(t, o))
				} else {
					m := bubble.NewMesh(t, open, "A", "B").Line()
					if line = append(line, m.Router("A"), m.Router("B")); name == "three" {
						line = append(line, m.Add(o, "C"))
						m.Join("B", "C", 1)
					} else {
						line = []*bubble.Router{m.AddEdge(open, "E1"), line[0], line[1], m.AddEdge(o, "E2")}
						line[0].Join(line[1])
						line[3].Join(line[2])
					}
					m.Settle()
				}
				test(topicPath{t, line[0], line[len(line)-1], line})
			})
		})
	}
}

func (p topicPath) idle() {
	p.Helper()
	wait(1)
	for _, r := range p.routers {
		r.Idle()
	}
}

// A topicSender sends on handle 0.
type topicSender struct {
	*Peer
	sent uint32
}

// publishOn attaches a sender when the mesh knows the receivers.
func publishOn(p *Peer, target string) *topicSender {
	wait(1)
	p.Attach(Sending("out", 0, target))
	p.Until("a topic needs no receiver", "flow handle=0")
	return &topicSender{Peer: p}
}

// send writes messages together, so that they form runs.
func (s *topicSender) send(settled bool, messages ...*messaging.Message) {
	var all []any
	for _, m := range messages {
		transfer := Transfer(0, s.sent)
		transfer.Settled, transfer.HasSettled = settled, true
		payload, err := m.Append(nil)
		if err != nil {
			s.T.Fatal(err)
		}
		all = append(all, With(transfer, payload))
		s.sent++
	}
	s.Write(all...)
	synctest.Wait()
}

func addressedTo(topics ...string) (list []*messaging.Message) {
	for _, to := range topics {
		list = append(list, &messaging.Message{Properties: &messaging.Properties{To: to}, Body: to})
	}
	return list
}

func messagesAt(p *Peer) (list []*messaging.Message) {
	p.T.Helper()
	for _, f := range p.All("transfer") {
		m, err := messaging.DecodeMessage(f.Payload)
		if err != nil {
			p.T.Fatal(err)
		}
		list = append(list, m)
	}
	return list
}

// wantTopics checks the topic annotations of what has arrived.
func wantTopics(p *Peer, want ...string) {
	p.T.Helper()
	var got []string
	for _, m := range messagesAt(p) {
		var values []any
		for _, e := range m.MessageAnnotations {
			if e.Key == topicAnnotation {
				values = append(values, e.Value)
			}
		}
		got = append(got, fmt.Sprint(values...))
	}
	if !slices.Equal(got, want) {
		p.T.Errorf("messages of %q, want %q", got, want)
	}
}

func wantSourceRefused(p *Peer, source string, condition amqp.Condition) {
	p.T.Helper()
	p.Write(Receiving("refused", 0, source))
	p.Until(source, "detach closed ~condition="+string(condition))
	p.Write(Detach(0, true))
}

func fullSize(short, usual, full int) int {
	switch {
	case os.Getenv("SLUICE_FULL") != "":
		return full
	case testing.Short():
		return short
	}
	return usual
}

// Wildcards get one sender's topics in order, and nothing of other kinds of addresses.
func TestTopic_Wildcards(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		star, hash, plain := p.far.Receiver("star", "t/*/alarm", 100), p.far.Receiver("hash", "t/#", 100), p.far.Receiver("plain", "t/a/alarm", 100)
		queue, name := p.far.Receiver("queue", "t/queue/alarm", 100), p.far.Receiver("name", "all/#", 100)
		publishOn(p.near.Connect("out"), "").send(true, addressedTo(
			"t/a/alarm", "t/b/alarm", "t", "t/a/alarm", "t/queue/alarm", "t.a.alarm", "amqp:/t/a/b/alarm", "all/x", "all", "all/#")...)
		wantTopics(star, "t/a/alarm", "t/b/alarm", "t/a/alarm")
		wantTopics(hash, "t/a/alarm", "t/b/alarm", "t", "t/a/alarm", "t/a/b/alarm")
		wantTopics(plain, "", "")
		for _, in := range []*Peer{queue, name} {
			wantTopics(in, "")
		}
		p.idle()
	})
}

func TestTopic_SenderCannotSetTheAnnotation(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		in := p.far.Receiver("in", "t/*", 100)
		own := encoding.Map{{Key: amqp.Symbol("x-own"), Value: string(topicAnnotation)}}
		forged := append(encoding.Map{{Key: topicAnnotation, Value: "t/other"}}, own...)
		out := publishOn(p.near.Connect("out"), "t/a")
		out.send(true, &messaging.Message{}, &messaging.Message{MessageAnnotations: forged})
		wantTopics(in, "t/a", "t/a")
		out.send(true, &messaging.Message{MessageAnnotations: forged})
		if got := messagesAt(in)[0].MessageAnnotations; len(got) != 2 || !slices.Contains(got, own[0]) {
			p.Errorf("the annotations are %v", got)
		}
		plain := p.far.Receiver("plain", "t/a/b", 10)
		publishOn(p.near.Connect("other"), "t/a/b").send(true, &messaging.Message{MessageAnnotations: forged})
		wantTopics(plain, "")
	})
}

// The sender gets the strongest outcome of all subscriptions, once.
func TestTopic_Outcomes(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishOn(p.near.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		out.Until("nobody wants it", "disposition first=0 settled state=accepted")
		in := []*Peer{p.far.Receiver("wildcard", "t/*", 100), p.far.Receiver("shared", "$share/s/t/a", 100), p.far.Receiver("plain", "t/a", 100)}
		wait(1)
		accepted, released, rejected := messaging.Accepted, messaging.Released, messaging.Rejected(&amqp.Error{Condition: "no"})
		ids := make([]uint32, len(in))
		for _, c := range []struct {
			states []messaging.DeliveryState
			want   string
		}{
			{[]messaging.DeliveryState{released, accepted, released}, "state=accepted"},
			{[]messaging.DeliveryState{accepted, rejected, accepted}, "state=rejected[@29([no])]"},
			{[]messaging.DeliveryState{released, messaging.Modified(true, true, nil), accepted}, "~state=rejected[@29([sluice:job-failed"},
			{[]messaging.DeliveryState{messaging.Modified(true, true, nil), accepted, released}, "state=accepted"},
			{[]messaging.DeliveryState{accepted, released, accepted}, "~state=rejected[@29([sluice:job-failed"},
		} {
			out.send(false, addressedTo("")...)
			for i, state := range c.states {
				attempts := 1
				if i == 1 && state.Kind == messaging.StateReleased { // the shared subscription tries again
					attempts = 5
				} else if state.Kind == messaging.StateReleased {
					attempts = subscriberAttempts
				}
				for range attempts {
					wantFrames(out.Peer, "disposition", 0)
					in[i].Until("", "transfer settled=false")
					in[i].Write(Settle(ids[i], state))
					ids[i]++
					wait(1)
				}
			}
			out.Until("", "disposition settled "+c.want)
		}
		out.send(false, addressedTo("")...)
		for i, in := range in {
			in.Until("", "transfer")
			in.Write(Disposition(amqp.RoleReceiver, ids[i], ids[i], false, accepted))
		}
		if len(p.routers) > 1 && strings.HasPrefix(p.near.ID, "E") { // copies that have crossed a connection do not wait for each other
			out.Until("the edge router has made the copies", "disposition first=6 settled state=accepted")
		} else {
			out.Until("the receivers have not settled", "disposition first=6 !settled state=accepted")
			out.Write(Disposition(amqp.RoleSender, 6, 6, true, accepted))
		}
		for i, in := range in {
			in.Until("the sender has", fmt.Sprintf("disposition first=%d settled", ids[i]))
		}
		p.idle()
	})
}

// An aborted stream ends at every subscription, whether it has begun there or waits.
func TestTopic_AbortedStream(t *testing.T) {
	bubble.StreamAll(t)
	o := topicOptions
	o.Limits.LinkBytes, o.Limits.UnboundBytes = 16<<10, 16<<10
	onTopicPaths(t, o, func(p topicPath) {
		begun, waiting := p.far.Receiver("begun", "$share/s/t/a", 10), p.far.Receiver("waiting", "t/*", 0)
		out := publishOn(p.near.Connect("out"), "t/a")
		transfer := Transfer(0, 0)
		for part := range slices.Chunk(Message(make([]byte, 1<<20))[:70_000], 10_000) {
			out.Write(With(More(transfer), part))
			transfer = Next(0)
		}
		begun.Until("", "transfer more")
		out.Write(Abort(0))
		waiting.Write(Flow(0, 0, 10))
		wait(1)
		begun.Until("", "transfer aborted")
		waiting.WantAnything()
		p.idle()
	})
}

// Qpid JMS names a shared subscription by the link, within a client id or globally. The selector is
// part of its identity.
func TestTopic_SharedAsJMS(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		join := func(container, link, selector string, capabilities ...amqp.Symbol) *Peer {
			a, in := Receiving(link, 0, "t/a"), p.far.Connect(container)
			a.Source.Capabilities = append(capabilities, "shared", "topic")
			a.Source.Filter, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("jms-selector"),
				Value: encoding.Described{Descriptor: uint64(0x468C00000004), Value: selector}}})
			reply := in.Attach(a)
			if !slices.Contains(reply.OfferedCapabilities, "SHARED-SUBS") || len(reply.Source.Capabilities) != len(a.Source.Capabilities) || reply.Source.Filter == nil {
				p.Errorf("the answer is %+v with the source %+v", reply, reply.Source)
			}
			in.Write(Flow(0, 0, 100))
			return in
		}
		groups := []struct {
			members []*Peer
			want    int
		}{
			{[]*Peer{join("a", "work|global-volatile1", "", "global"), join("b", "work|global-volatile2", "", "global"), p.far.Receiver("c", "$share/work/t/a", 100)}, 6},
			{[]*Peer{join("d", "work|volatile1", "")}, 6},
			{[]*Peer{join("e", "work|volatile1", "")}, 6},
			{[]*Peer{join("f", "work|global-volatile1", "n < 2", "global"), join("g", "work|global-volatile1", "n<2", "global")}, 2},
		}
		var messages []*messaging.Message
		for n := range int32(6) {
			messages = append(messages, &messaging.Message{ApplicationProperties: encoding.Map{{Key: "n", Value: n}}})
		}
		publishOn(p.near.Connect("out"), "t/a").send(true, messages...)
		wait(1)
		for i, g := range groups {
			got := 0
			for _, in := range g.members {
				got += len(messagesAt(in))
			}
			if got != g.want {
				p.Errorf("subscription %d has %d messages, want %d", i, got, g.want)
			}
		}
		p.idle()
	})
}

func TestTopic_Refusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := bubble.New(t, topicOptions).Connect("client")
		for _, source := range []string{"t/#/a", "t//*"} {
			wantSourceRefused(p, source, amqp.CondInvalidField)
		}
		p.Write(Receiving("unnamed", 0, "$share//t/a"))
		p.Until("the share's name is empty", "detach closed ~condition=amqp:invalid-field ~NAME|SUFFIX")
		p.Write(Detach(0, true))
		wantSourceRefused(p, "t/*/"+strings.Repeat("a", 2000), amqp.CondResourceLimitExceeded)
		wantSourceRefused(p, "t"+strings.Repeat("/*", 32), amqp.CondResourceLimitExceeded)
		wantSourceRefused(p, "_$sluice.1/s/oACgA3QvI6AAoACgAA", amqp.CondNotAllowed) // the hidden address of t/#
	})
}

// An edge router sends up only what is wanted beyond it, and serves its own subscriptions without an uplink.
func TestTopic_EdgeKeepsLocalTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, topicOptions, "A")
		a, e := m.Router("A"), m.AddEdge(topicOptions, "E")
		cable := e.Join(a)
		m.Settle()
		wildcard := e.Receiver("wildcard", "t/*", 100)
		out := publishOn(e.Connect("out"), "t/a")
		publish := func(to ...*Peer) {
			t.Helper()
			wait(1)
			out.send(true, addressedTo("")...)
			for _, in := range to {
				wantTopics(in, "t/a")
			}
		}
		publish(wildcard)
		remote := a.Receiver("remote", "t/*", 100)
		publish(wildcard, remote)
		remote.Goodbye()
		publish(wildcard)
		if n := a.Address("t/a").Stats.Ingress.Load(); n != 1 {
			t.Errorf("%d messages went up, want 1", n)
		}
		shared := e.Receiver("shared", "$share/s/t/a", 100)
		publish(wildcard, shared)
		cable.Cut()
		publish(wildcard, shared)
	})
}

// The selectors of a topic's own receivers keep nothing from its subscriptions.
func TestTopic_BesideSelectors(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		selecting := func(source, selector string) *Peer {
			a, in := Receiving("in", 0, source), p.far.Connect(selector)
			a.Source.Filter, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("s"), Value: encoding.Described{Descriptor: uint64(0x468C00000004), Value: selector}}})
			in.Attach(a)
			in.Write(Flow(0, 0, 100))
			return in
		}
		plain := selecting("t/a", "n = 0")
		out := publishOn(p.near.Connect("out"), "t/a")
		wildcard := selecting("t/*", "n = 1")
		wait(2)
		for n, in := range []*Peer{plain, wildcard, nil} {
			out.send(false, &messaging.Message{ApplicationProperties: encoding.Map{{Key: "n", Value: int32(n)}}})
			want := "accepted"
			if in != nil {
				for id := range uint32(subscriberAttempts) {
					wantFrames(in, "transfer", 1)
					in.Write(Settle(id, messaging.Released))
				}
				want = "released"
			}
			out.Until("only who matches decides", "disposition settled state="+want)
		}
		p.idle()
	})
}

func TestTopic_NamesLeaveNoState(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		addresses := func() (n int) {
			wait(5)
			for _, r := range p.routers {
				n += r.Inside().Shared.Table.Len() + r.Inside().Shared.Table.Topics.Subscriptions()
			}
			return n
		}
		empty := addresses()
		in := p.far.Receiver("in", "t/*/0", 1<<30)
		out, before := publishOn(p.near.Connect("out"), ""), addresses()
		for i := range fullSize(2, 20, 10_000) {
			var names []string
			for j := range 100 {
				names = append(names, fmt.Sprintf("t/%d/%d", i, j))
			}
			out.send(true, addressedTo(names...)...)
			out.WantAnything()
			wantTopics(in, names[0])
		}
		if n := addresses(); n != before {
			p.Errorf("%d addresses and subscriptions, want %d", n, before)
		}
		if in.Goodbye(); addresses() != empty {
			p.Error("the subscription has outlived its receiver")
		}
	})
}

// Stalled subscriptions cost a pointer for each message, lose nothing, and hold only their own senders.
func TestTopic_StalledSubscriptions(t *testing.T) {
	subscriptions, messages := fullSize(10, 40, 1000), fullSize(100, 200, 250)
	onTopicPaths(t, topicOptions, func(p topicPath) {
		stalled, healthy := p.far.Connect("stalled"), p.far.Receiver("healthy", "t/*", 1000)
		for i := range subscriptions {
			source := fmt.Sprintf("$share/s%d/t%s", i, strings.Repeat("/a", 10))
			if i%2 == 1 {
				source = "t" + strings.NewReplacer("0", "/a", "1", "/*").Replace(fmt.Sprintf("%010b", i))
			}
			stalled.Attach(Receiving(source, uint32(i), source))
		}
		out, other := publishOn(p.near.Connect("out"), "t"+strings.Repeat("/a", 10)), publishOn(p.near.Connect("other"), "t/b")
		stalled.WantAnything()
		room := int64(fullSize(6, 8, 100)) << 20 // less than the branches would take, but for -short
		for _, r := range p.routers {
			r.LeaveFree(room)
		}
		var list []*messaging.Message
		for n := range int32(messages) {
			list = append(list, &messaging.Message{Body: n})
		}
		out.send(true, list...)
		wait(1)
		for _, r := range p.routers {
			if free := r.Memory().Free(); free < 0 {
				p.Errorf("%s uses %d bytes more than the %d that were free", r.ID, -free, room)
			}
		}
		other.send(true, addressedTo("")...)
		wantFrames(healthy, "transfer", 1)
		out.Goodbye()
		for i := range subscriptions {
			stalled.Write(Flow(uint32(i), 0, 1000))
		}
		next := make([]int32, subscriptions)
		for left := subscriptions * messages; left > 0; stalled.Write(SessionFlow()) {
			wait(1)
			arrived := stalled.All("transfer")
			if left -= len(arrived); len(arrived) == 0 {
				p.Fatalf("%d messages are missing", left)
			}
			for _, f := range arrived {
				var transfer frames.Transfer
				m, err := messaging.DecodeMessage(f.Decode(&transfer))
				if err != nil || m.Body != next[transfer.Handle] {
					p.Fatalf("subscription %d got %+v (%v), want number %d", transfer.Handle, m, err, next[transfer.Handle])
				}
				next[transfer.Handle]++
			}
		}
		p.idle()
	})
}

// What senders leave behind closes the gate of the topics that a subscription matches.
func TestTopic_FullSubscriptionHoldsNewSenders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic, WaitingHighCount: 3, WaitingLowCount: 1}}})
		in := r.Receiver("in", "$share/s/t/*", 0)
		first := publishOn(r.Connect("first"), "t/a")
		first.send(true, addressedTo("", "", "")...)
		first.Goodbye()
		held := r.Connect("held")
		held.Attach(Sending("out", 0, "t/b"))
		publishOn(r.Connect("free"), "t/b/c")
		held.WantIdle("the subscription is full")
		in.Write(Flow(0, 0, 10))
		wantFrames(in, "transfer", 3)
		held.Want("it has room", "flow link-credit=250")
	})
}

func TestTopic_Patience(t *testing.T) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic, MulticastPatience: 2 * time.Second}}}
	onTopicPaths(t, o, func(p topicPath) {
		p.far.Receiver("shared", "$share/s/t/a", 0)
		p.far.Receiver("wildcard", "t/*", 0)
		out := publishOn(p.near.Connect("out"), "t/a")
		out.send(false, addressedTo("")...)
		wait(1)
		wantFrames(out.Peer, "disposition", 0)
		wait(8)
		out.Until("both are skipped", "disposition settled ~state=modified")
		p.idle()
	})
}

func topicRules(shared bool, patterns ...string) []config.Vhost {
	return everybody(func(g *config.Group) {
		g.Sources, g.SourcePatterns, g.Targets, g.AllowSharedSubscriptions = patterns, true, []string{"*"}, shared
	})
}

// Rules cover all that a wildcard matches, also when they change.
func TestTopic_Policy(t *testing.T) {
	o := topicOptions
	o.Vhosts = topicRules(true, "t/a/*", "t/b/#", "$share/#")
	onTopicPaths(t, o, func(p topicPath) {
		client := p.far.Connect("client")
		for _, source := range []string{"t/#", "t/a/#", "t/a/*/#", "t/*/x", "$share/s/t/a/#", "$share/s/t/c"} {
			wantSourceRefused(client, source, amqp.CondUnauthorizedAccess)
		}
		stays, wide, shared := p.far.Receiver("stays", "t/b/*", 10), p.far.Receiver("wide", "t/b/#", 10), p.far.Receiver("shared", "$share/s/t/b/*", 10)
		for i, ends := range []*Peer{wide, shared} {
			ends.WantIdle("it is still allowed")
			if err := p.far.Policies().SetVhost(topicRules(i == 0, "t/b/*")[0]); err != nil {
				p.Fatal(err)
			}
			ends.Until("", "detach ~condition=amqp:unauthorized-access")
		}
		publishOn(p.near.Connect("out"), "t/b/x").send(true, addressedTo("")...)
		wantTopics(stays, "t/b/x")
	})
}

// The rules for an edge router apply to the patterns of its clients.
func TestTopic_PolicyForEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Vhosts = topicRules(true, "t/*", "_$sluice.1/#", "_edge/E")
		m := bubble.NewMesh(t, o, "A")
		e := m.AddEdge(topicOptions, "E")
		e.Join(m.Router("A"))
		m.Settle()
		allowed, wide := e.Receiver("allowed", "t/*", 10), e.Receiver("wide", "t/#", 10)
		wantSourceRefused(e.Connect("worker"), "$share/s/t/#", amqp.CondUnauthorizedAccess)
		office, site := publishOn(m.Router("A").Connect("out"), "t/a"), publishOn(e.Connect("out"), "t/b")
		office.send(true, addressedTo("")...)
		site.send(true, addressedTo("")...)
		wantTopics(allowed, "t/a", "t/b")
		wantTopics(wide, "t/b") // a refused wildcard keeps the site's own events
		if err := m.Router("A").Policies().SetVhost(topicRules(true, "_$sluice.1/#", "_edge/E")[0]); err != nil {
			t.Fatal(err)
		}
		wait(1)
		office.send(true, addressedTo("")...)
		site.send(true, addressedTo("")...)
		wantTopics(allowed, "t/b")
	})
}

func TestTopic_Tenants(t *testing.T) {
	o := bubble.Options{Listener: config.Listener{MultiTenant: true}, Addresses: []config.Address{{Distribution: config.Topic}}}
	onTopicPaths(t, o, func(p topicPath) {
		connect := func(r *bubble.Router, tenant string) *Peer {
			peer, open := r.Dial(), Open(tenant)
			open.Hostname = tenant
			peer.Handshake(open)
			peer.BeginSession(0, Begin())
			return peer
		}
		wantSourceRefused(connect(p.far, "*"), "#", amqp.CondInvalidField)
		receivers := map[*Peer]string{}
		for _, tenant := range []string{"a", "a.b"} {
			for _, source := range []string{"#", "$share/s/#"} {
				in := connect(p.far, tenant)
				if got := in.Attach(Receiving("in", 0, source)).Source.Address; got != source {
					p.Errorf("the source is %q, want %q", got, source)
				}
				in.Write(Flow(0, 0, 10))
				receivers[in] = "of/" + tenant
			}
		}
		for _, tenant := range []string{"a", "a.b", "*"} {
			publishOn(connect(p.near, tenant), "").send(true, addressedTo("of/"+tenant)...)
		}
		for in, want := range receivers {
			wantTopics(in, want)
		}
	})
}

// The bindings of an exchange may lead to a topic.
func TestTopic_FromExchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := topicOptions
		o.Exchanges = []config.Exchange{{Name: "x", Address: "x"}}
		o.Bindings = []config.Binding{{Name: "b", Exchange: "x", Key: "#", NextHop: "t/a"}}
		r := bubble.New(t, o)
		one, two := r.Receiver("one", "t/*", 10), r.Receiver("two", "t/#", 10)
		publishOn(r.Connect("out"), "x").send(false, &messaging.Message{Properties: &messaging.Properties{Subject: "s"}})
		wantTopics(one, "t/a")
		wantTopics(two, "t/a")
		r.Idle()
	})
}

// What waits for the only receiver of a wildcard, or comes back from its link, stays its own and in
// order when another receiver joins.
func TestTopic_SecondReceiverJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topicOptions)
		first := r.Receiver("first", "t/*", 0)
		out := publishOn(r.Connect("out"), "")
		out.send(true, addressedTo("t/a", "t/a", "t/b", "t/c", "t/c")...)
		first.Write(Flow(0, 0, 3), Flow(0, 0, 1))
		wantTopics(first, "t/a")
		first.Write(Flow(0, 1, 4))
		wantTopics(first, "t/a", "t/b", "t/c", "t/c")
		out.send(true, addressedTo("t/d", "t/d")...)
		second := r.Receiver("second", "t/*", 1)
		out.send(true, addressedTo("t/e")...)
		first.Write(Flow(0, 5, 10))
		wantTopics(first, "t/d", "t/d", "t/e")
		wantTopics(second, "t/e")
		first.Goodbye()
		out.send(false, addressedTo("t/f", "t/f")...)
		second.Goodbye()
		out.Until("the receiver has left", "disposition settled state=released")
		r.Idle()
	})
}

// Tokens that a client sends to $cbs reach no subscription, even if every address is a topic.
func TestTopic_TokensAreNotPublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Distribution: config.Topic}}})
		wildcard, shared := r.Receiver("wildcard", "$cbs/#", 10), r.Receiver("shared", "$share/s/$cbs", 10)
		publishOn(r.Connect("out"), "").send(true, addressedTo("$cbs", "$cbs/other")...)
		wantTopics(wildcard, "$cbs/other")
		wantTopics(shared)
	})
}
