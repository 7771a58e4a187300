package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// wantAdvice checks that a router has one problem, or none if kind is empty.
func wantAdvice(t *testing.T, why string, r *bubble.Router, kind measure.ProblemKind, advice string) {
	t.Helper()
	wait(2)
	switch p := r.Inside().Problems(); {
	case kind == "" && len(p) == 0:
	case len(p) != 1 || p[0].Kind != kind || !strings.Contains(p[0].Advice, advice):
		t.Errorf("%s: %+v, want %q with %s", why, p, kind, advice)
	}
}

func TestProblems_WrongSpelling(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		for source, advice := range map[string]string{
			"t/+/temp": `Write "t/*/temp" instead.`, "t.c.>": `Write "t.c.#" instead.`, "$share/g/t/+": `Write "$share/g/t/*" instead.`,
			"topic://t.d": `Write "t.d" instead, in senders and receivers.`, "topic://t.e.*": `Write "t.e.*" instead, and remove the scheme`, "queue://t.d": `Write "t.d"`,
			"topic://t/alarm": `Write "t/alarm"`, "queue://a/b": `Write "a/b"`, "$queue/t/a": `Write "$share/queue/t/a"`, "$share/t/a": `Write "$share/workers/t/a"`,
			"t::g": `Write "$share/g/t"`, "/topic/t.a": `Write "t.a"`,
			"topic://q": `an address section with pattern: "q" and distribution: topic (it must cover no queue`, "t.a,t.b": "with another link", "q/+": `pattern: "q/*"`,
			"topic://orders": `use prefix: "topic://orders" in a topic section`,
			"queue://q":      "", "topic/q": "", "t/c++": "", "amqp://host/t/a": "", "$share/g/t/#": "",
		} {
			in := p.far.Receiver("in", source, 10)
			kind := measure.WrongSpelling
			if advice == "" {
				kind = ""
			}
			wantAdvice(p.T, source, p.far, kind, advice)
			for _, r := range p.routers[:len(p.routers)-1] {
				wantProblems(p.T, source+" is at another router", r)
			}
			in.Goodbye()
		}
		wantAdvice(p.T, "the receivers have gone", p.far, "", "")
	})
}

// Such addresses keep their meaning. One that gets messages is no problem, unless its receivers compete by mistake.
func TestProblems_SpellingInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: append([]config.Address{{Pattern: "topic:.#.kept.#", Distribution: config.Topic}}, topicOptions.Addresses...)})
		for name, kind := range map[string]measure.ProblemKind{"t/+": "", "t::g": "", "$queue/t": "", "topic://t.kept": "", "topic://t.d": measure.WrongSpelling} {
			in := r.Receiver("in", name, 10)
			out := publishOn(r.Connect("out"), name)
			out.send(true, &messaging.Message{})
			in.Until("the message arrives at "+name, "transfer")
			wantAdvice(t, name, r, kind, "")
			out.Goodbye()
			in.Goodbye()
		}
		in := r.Connect("in")
		in.Write(Receiving("in", 0, "topic://t.kept.*"))
		in.Until("the refusal names the spelling", "detach ~t.kept.*")
	})
}

func TestProblems_SpellingOfTheOtherSide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		for _, c := range [][3]string{
			{"queue://q", "q", `Write "q" instead`}, {"q", "queue://q", "queue:// is part of its name"},
			{"q/1", "q/+", `Write "q/*" instead, and give every router an address section with pattern: "q/*"`},
			{"topic://x", "other", `Write "x" instead`},
		} {
			in, out := r.Receiver("in", c[1], 10), r.Connect("out")
			out.Attach(Sending("out", 0, c[0]))
			wantProblems(t, "the sender has just attached", r)
			wait(25)
			wantAdvice(t, c[0], r, measure.NoReceivers, c[2])
			out.Goodbye()
			in.Goodbye()
		}
	})
}

func TestProblems_SpellingOfTenants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{
			Listener: config.Listener{MultiTenant: true, PolicyVhost: "acme"}, Addresses: []config.Address{{Prefix: "acme/t", Distribution: config.Topic}},
		})
		for source, advice := range map[string]string{"t/+": `Write "t/*" instead.`, "topic://t/a": `Write "t/a" instead`, "topic://q": `pattern: "acme/q"`} {
			in := r.Receiver("in", source, 10)
			wantAdvice(t, source, r, measure.WrongSpelling, advice)
			in.Goodbye()
		}
		r.Receiver("in", "q/#", 10)
		wantAdvice(t, "a wildcard outside the topics", r, measure.WrongDistribution, `pattern: "acme/q/#"`)
	})
}

func TestProblems_FilterMistake(t *testing.T) {
	onTopicPaths(t, topicOptions, func(p topicPath) {
		out := publishOn(p.near.Connect("out"), "t/a")
		for _, source := range []string{"t/a", "t/#", "$share/g/t/a"} {
			for _, c := range []struct {
				selector, advice string
				stays            bool // once a message has matched
			}{
				{`x-tenant = 'a' OR ok`, `Write "x-tenant" = 'a' instead`, true},
				{`colour = "red"`, `Write colour = 'red' instead`, false},
				{`"x-tenant" = 'a'`, "", false},
			} {
				in, attach := p.far.Connect("in"), Receiving("in", 0, source)
				attach.Source.Filter = filterSetOf(jmsSelectorCode, c.selector)
				in.Attach(attach)
				in.Write(Flow(0, 0, 10))
				kind := measure.FilterMistake
				if c.advice == "" {
					kind = ""
				}
				wantAdvice(p.T, c.selector, p.far, kind, c.advice)
				out.send(true, &messaging.Message{ApplicationProperties: encoding.Map{
					{Key: "ok", Value: true}, {Key: "colour", Value: "x"}, {Key: "red", Value: "x"}, {Key: "x-tenant", Value: "a"},
				}})
				in.Until(c.selector+" matches", "transfer")
				if !c.stays {
					kind = ""
				}
				wantAdvice(p.T, c.selector+" has matched", p.far, kind, c.advice)
				in.Goodbye()
			}
		}
	})
}

var advisedSection = regexp.MustCompile(`with ((?:pattern|prefix): "(?:[^"\\]|\\.)*") and (distribution: \w+)`)

// Whatever a client calls its address, the section that a problem advises is valid, and makes that address a topic.
func TestProblems_AdviceIsValidConfiguration(t *testing.T) {
	t.Setenv("SITE_SECRET", "leaked")
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, topicOptions)
		for _, name := range []string{
			"${SITE_SECRET}", "a/$${SITE_SECRET}/${user}", `say "hi" \ 'x'`, " a  b ", "a#b/#", "a\nb: c\n}", "a\x00\x7f\x1b[0m\u202e", "{a}",
			"a//b", "a..*", "a/" + strings.Repeat("é", 200), strings.Repeat("word/", 100) + "x",
		} {
			for _, source := range []string{name, "$queue/" + name} {
				in, attach := r.Connect("in"), Receiving("in", 0, source)
				attach.Source.Capabilities = []amqp.Symbol{"shared", "qd.waypoint"} // which is not refused, and gets no subscription
				in.Attach(attach)
				wait(2)
				found := advisedSection.FindStringSubmatch(r.Inside().Problems()[0].Advice)
				if found == nil {
					t.Fatalf("%q: %+v", source, r.Inside().Problems())
				}
				c, problems := config.LoadAs("a.conf", fmt.Sprintf("address {\n    %s\n    %s\n}\n", found[1], found[2]), config.Options{})
				if problems.Mistakes() > 0 {
					t.Fatalf("%q: %s: %v", source, found[0], problems)
				}
				a := c.Addresses[0]
				if covers := a.Pattern == name || a.Prefix != "" && strings.HasPrefix(name, a.Prefix); !covers || a.Distribution != config.Topic {
					t.Errorf("%q: %s is read as %+v", source, found[0], a)
				}
				in.Goodbye()
			}
		}
	})
}

// A topic discards messages while it has no receiver, so no advice may make one of a work queue or waypoint.
func TestProblems_QueueStaysAQueue(t *testing.T) {
	sections := []config.Address{
		{Prefix: "jobs", WorkQueue: true}, {Prefix: "jobs/plain"}, {Pattern: "site/*/ordered", SingleActive: true}, {Prefix: "stored", EgressPhase: 1},
		{Prefix: "t", Distribution: config.Topic},
	}
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: sections})
		for _, c := range []struct {
			source     string
			capability amqp.Symbol
			queue      string
		}{
			{"jobs/*", "", "jobs"}, {"jobs/+", "", "jobs"}, {"*/north", "", "jobs"}, {"#", "", "jobs"}, {"site/a/#", "", "site/*/ordered"},
			{"topic://jobs", "", "jobs"},
			{"*/*/x/+", "", "jobs"}, {"$queue/stored", "", "stored"}, {"topic://stored", "", "stored"},
			{"site/a/" + strings.Repeat("x", 100) + "/#", "", "site/*/ordered"},
			{"site/*/other", "", ""},
		} {
			in, attach := r.Connect("in"), Receiving("in", 0, c.source)
			if c.capability != "" {
				attach.Source.Capabilities = []amqp.Symbol{c.capability}
			}
			in.Attach(attach)
			wait(2)
			p := r.Inside().Problems()
			if len(p) != 1 || strings.Contains(p[0].Advice, "distribution: topic") != (c.queue == "") ||
				strings.Contains(p[0].Advice, `section "`+c.queue+`" is for queues`) == (c.queue == "") {
				t.Errorf("%s: %+v", c.source, p)
			}
			in.Goodbye()
		}
		for _, source := range []string{"jobs", "stored"} {
			in, attach := r.Connect("in"), Receiving("in", 0, source)
			attach.Source.Filter = filterSetOf(jmsSelectorCode, "a = 1")
			in.Write(attach)
			if d := in.Until("the selector is refused", "detach"); !strings.Contains(fmt.Sprint(d), "address; send each kind of message to a queue") {
				t.Errorf("%s: %v", source, d)
			}
		}
	})
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: sections[:1]})
		r.Receiver("in", "jobs/*", 10)
		r.Connect("out").Attach(Sending("out", 0, "jobs/north"))
		wait(25)
		wantAdvice(t, "the sender's problem", r, measure.NoReceivers, `The receiver at "jobs/*" gets nothing. The address section "jobs" is for queues`)
	})
}

var advisedRoute = regexp.MustCompile(`linkRoute section (\{.*?\})`)

// Artemis's ADDRESS::QUEUE misses the link route for ADDRESS. The advised section takes the receiver to the broker.
func TestProblems_QualifiedQueue(t *testing.T) {
	for _, c := range []struct {
		route                    config.LinkRoute
		tenant, source, atBroker string
	}{
		{config.LinkRoute{Prefix: "orders", Direction: "out"}, "", "orders::billing", "orders::billing"},
		{config.LinkRoute{Prefix: "orders", Direction: "in"}, "", "orders::eu/billing", "orders::eu/billing"},
		{config.LinkRoute{Pattern: "*.orders", Direction: "out", AddExternalPrefix: "jms."}, "", "eu.orders::billing", "jms.eu.orders::billing"},
		{config.LinkRoute{Prefix: "acme/orders", Direction: "out", DelExternalPrefix: "acme/"}, "acme", "orders::billing", "orders::billing"},
	} {
		for _, path := range []string{"standalone", "interior", "edge", "edge that asks"} {
			t.Run(c.source+" "+path, bubbles(func(t *testing.T) {
				o := bubble.Options{Listener: config.Listener{MultiTenant: c.tenant != "", PolicyVhost: c.tenant}}
				var near, far *bubble.Router
				if path == "standalone" {
					near = bubble.New(t, o)
					far = near
				} else {
					m := bubble.NewMesh(t, o, "A", "B").Line()
					near, far = m.Router("A"), m.Router("B")
					if path != "interior" {
						near = m.AddEdge(o, "E")
						near.Join(m.Router("A"))
					}
					if path != "edge that asks" {
						addRoutes(t, near, c.route)
					}
					if path == "edge" {
						addRoutes(t, m.Router("A"), c.route)
					}
				}
				route := c.route
				route.ContainerID = "broker"
				addRoutes(t, far, route)
				broker := far.Broker("broker")
				wait(5)
				near.Receiver("unrelated", "other::billing", 10)
				in := near.Receiver("in", c.source, 10)
				wantAdvice(t, "a sender may still come", near, "", "")
				wait(20)
				wantAdvice(t, "nothing has arrived", near, measure.WrongSpelling, "linkRoute section {")
				if t.Failed() {
					return
				}
				section := advisedRoute.FindStringSubmatch(near.Inside().Problems()[0].Advice)[1]

				out := publishOn(near.Connect("out"), c.source)
				wantAdvice(t, "the address has a sender", near, "", "")
				wait(20)
				wantAdvice(t, "it still has one", near, "", "")
				out.send(true, &messaging.Message{})
				in.Until("the address is an ordinary one", "transfer")
				out.Goodbye()
				wait(20)
				wantAdvice(t, "it has had a message", near, "", "")
				in.Goodbye()

				loaded, problems := config.LoadAs("a.yaml", "linkRoute: ["+section+"]\n", config.Options{})
				if problems.Mistakes() > 0 {
					t.Fatalf("%s: %v", section, problems)
				}
				advised := loaded.LinkRoutes[0]
				if near != far { // only the broker's router knows these settings
					advised.ContainerID, advised.AddExternalPrefix, advised.DelExternalPrefix = "broker", c.route.AddExternalPrefix, c.route.DelExternalPrefix
				}
				addRoutes(t, far, advised)
				wait(5)
				near.Connect("in").Write(Receiving("in", 0, c.source))
				begin, channel := Begin(), broker.Until("the router begins a session", "begin").Channel
				begin.RemoteChannel, begin.HasRemoteChannel = channel, true
				broker.Write(On(0, begin))
				broker.Until("the receiver reaches the broker", "attach ~"+c.atBroker)
			}))
		}
	}
}
