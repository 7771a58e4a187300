package trace

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

var update = flag.Bool("update", false, "rewrite the expected paths in testdata")

// A pathStep is a step with everything that a user is shown of it.
type pathStep struct {
	Kind, Name, Detail, Status, Reason string
	Count                              int
	Steps                              []pathStep
}

// Connection numbers and round-trip times depend on the schedule.
var (
	connectionNumber = regexp.MustCompile(`connection \d+`)
	roundTrip        = regexp.MustCompile(`RTT [\d.]+ ms(, )?`)
)

func (s pathStep) write(b *strings.Builder, indent string) {
	fmt.Fprintf(b, "%s%s %s", indent, s.Kind, s.Name)
	if detail := roundTrip.ReplaceAllString(s.Detail, ""); detail != "" {
		fmt.Fprintf(b, " (%s)", connectionNumber.ReplaceAllString(detail, "connection N"))
	}
	if s.Count > 0 {
		fmt.Fprintf(b, " [%d]", s.Count)
	}
	fmt.Fprintln(b, strings.TrimRight(": "+s.Status+", "+s.Reason, ", "))
	for _, below := range s.Steps {
		below.write(b, indent+"  ")
	}
}

// A pathLog collects whole traces, to be compared with testdata/NAME.txt for the test TestNAME.
type pathLog struct {
	t *testing.T
	strings.Builder
}

// add traces a message at a router. The options are pairs of a key of the request and its value.
func (l *pathLog) add(why string, at *bubble.Router, address string, options ...any) {
	l.t.Helper()
	body := to(address)
	for i := 0; i < len(options); i += 2 {
		body[options[i].(string)] = options[i+1]
	}
	var r struct{ Path pathStep }
	if err := json.Unmarshal([]byte(newCourier(l.t, at).trace(body).JSON), &r); err != nil {
		l.t.Fatal(err)
	}
	_, _ = fmt.Fprintf(l, "# %s\n", why)
	r.Path.write(&l.Builder, "")
	_, _ = fmt.Fprintln(l)
}

func comparePaths(t *testing.T, scenario func(*testing.T, *pathLog)) {
	var got string
	synctest.Test(t, func(t *testing.T) {
		l := &pathLog{t: t}
		scenario(t, l)
		got = l.String()
	})
	file := filepath.Join("testdata", strings.TrimPrefix(t.Name(), "Test")+".txt")
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got != string(must(os.ReadFile(file))) {
		t.Errorf("%s differs from the paths, which are:\n%s", file, got)
	}
}

func withSubject(subject string) []byte {
	return must((&messaging.Message{Properties: &messaging.Properties{Subject: subject}, Body: ""}).Append(nil))
}

func TestPathsAtOneRouter(t *testing.T) {
	comparePaths(t, func(t *testing.T, l *pathLog) {
		o := rules
		o.Exchanges = []config.Exchange{{Name: "x", Address: "x", Alternate: "other", MatchMethod: "amqp"}, {Name: "y", Address: "y", MatchMethod: "amqp"}}
		o.Bindings = []config.Binding{
			{Exchange: "x", Key: "red.*", NextHop: "empty"}, {Exchange: "x", Key: "red.a", NextHop: "bound"}, {Exchange: "x", Key: "*.a", NextHop: "bound"},
			{Exchange: "x", Key: "red.#", NextHop: "$management"},
		}
		r := bubble.New(t, o)
		receive(t, r, "bound", "bound", "", 1)
		receive(t, r, "other", "other", "", 2)
		l.add("Two bindings lead to one address.", r, "x", "message", withSubject("red.a"))
		l.add("Bindings beyond the limit are not followed.", r, "x", "message", withSubject("red.a"), "limit", int32(1))
		l.add("No binding has a receiver, so the alternate gets the message.", r, "x", "message", withSubject("red.b"))
		l.add("There is neither a binding nor an alternate.", r, "y")
		receive(t, r, "own", "x", "", 1)
		l.add("The exchange has a receiver of its own, so the alternate is not used.", r, "x")

		receive(t, r, "pattern", "news/#", "", 1)
		receive(t, r, "member", "$share/team/news/a", "", 1)
		receive(t, r, "picky", "news/*", "n = 1", 1)
		receive(t, r, "picky member", "$share/picky/news/a", "n = 1", 1)
		l.add("A topic has subscriptions.", r, "news/a")
		l.add("Subscriptions beyond the limit are counted.", r, "news/a", "limit", int32(1))
		receive(t, r, "subscriber", "jms", "", 1, "topic")
		receive(t, r, "worker", "jms", "", 1)
		l.add("An address has a JMS subscription and a receiver of its own.", r, "jms")

		receive(t, r, "idle", "all/x", "", 0)
		for _, selector := range []string{"", "", "n = 1", "n = 2"} {
			receive(t, r, "ready", "all/x", selector, 1)
		}
		l.add("Receivers beyond the limit are counted by status.", r, "all/x", "limit", int32(1))
		receive(t, r, strings.Repeat("n", 300), "long", "", 1)
		l.add("A long name is clipped.", r, "long")
		l.add("The address is refused.", r, "$cbs")
	})
}

func TestPathsThroughAMesh(t *testing.T) {
	comparePaths(t, func(t *testing.T, l *pathLog) {
		o := bubble.Options{Addresses: []config.Address{
			{Prefix: "all", Distribution: config.Multicast}, {Prefix: "near", Distribution: config.Closest}, {Prefix: "spare", Fallback: true},
		}}
		m := bubble.NewMesh(t, o, "A", "B", "C").Line()
		a, b, c, e, lonely := m.Router("A"), m.Router("B"), m.Router("C"), m.AddEdge(o, "E"), m.AddEdge(o, "F")
		e.Join(a)
		receive(t, c, "far", "work", "", 1)
		receive(t, e, "at the edge", "all/x", "", 1)
		receive(t, b, "inside", "all/x", "", 1)
		receive(t, e, "nearest", "near/x", "", 1)
		receive(t, a, "farther", "near/x", "", 1)
		receive(t, b, "fallback", "spare/x", "", 1, "qd.fallback")
		receive(t, a, "subscriber", "jms", "", 1, "topic")
		receive(t, e, "worker", "jms", "", 1)
		m.Settle()
		time.Sleep(time.Second)
		l.add("A message passes a router without receivers.", a, "work")
		l.add("A message of an edge router goes up.", e, "work")
		l.add("The interior router looks up the address of an anonymous sender.", e, "work", "anonymous", true)
		l.add("A multicast goes down to an edge router.", c, "all/x")
		l.add("A multicast does not return to its edge router.", e, "all/x")
		l.add("The closest receiver is at the edge router.", e, "near/x")
		l.add("Only a fallback receiver is there.", e, "spare/x")
		l.add("With a JMS subscription, the interior router chooses the receiver.", e, "jms")
		l.add("An edge router with an uplink finds no receiver.", e, "nobody")
		l.add("An edge router has no uplink.", lonely, "work")
	})
}

func TestPathsToBrokers(t *testing.T) {
	comparePaths(t, func(t *testing.T, l *pathLog) {
		o := bubble.Options{Addresses: []config.Address{{Prefix: "queue", Waypoint: true, EgressPhase: 1}}}
		m := bubble.NewMesh(t, o, "A", "B")
		e := m.AddEdge(o, "E")
		o.LinkRoutes = []config.LinkRoute{{Prefix: "routed", Direction: "in", ContainerID: "broker"}, {Prefix: "down", Direction: "in", ContainerID: "absent"}}
		o.AutoLinks = []config.AutoLink{
			{Address: "queue/down", ContainerID: "absent"}, {Address: "queue/sink", ContainerID: "sink"},
			{Address: "queue/x", ContainerID: "broker", In: true, Phase: 1, ExternalAddress: "jobs"}, {Address: "queue/x", ContainerID: "broker", ExternalAddress: "jobs"},
			{Address: "loop", ContainerID: "looping"}, {Address: "loop", ContainerID: "looping", In: true},
		}
		a, c := m.Router("A"), m.Add(o, "C")
		m.Join("A", "B", 1)
		m.Join("B", "C", 1)
		e.Join(a)
		for _, id := range []string{"broker", "sink", "looping"} {
			b := &broker{Peer: c.Broker(id)}
			for range 3 {
				b.serve()
			}
		}
		receive(t, c, "consumer", "queue/x", "", 1)
		receive(t, c, "filter", "stages", "", 1, "qd.waypoint")
		m.Settle()
		l.add("A link route leads from an edge router through the mesh.", e, "routed/x")
		l.add("The broker of a link route is not connected.", c, "down/x")
		l.add("A message passes the queue of a waypoint.", c, "queue/x")
		l.add("A queue has no auto-link back.", c, "queue/sink")
		l.add("The broker of an auto-link is not connected.", c, "queue/down")
		l.add("A queue leads back to itself.", c, "loop")
		l.add("A client is a waypoint.", c, "stages")
	})
}

func TestPathsShowRoundTripTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, rules, "A", "B")
		m.SetRTT(20 * time.Millisecond)
		m.Line()
		receive(t, m.Router("B"), "far", "all/x", "", 1)
		m.Settle()
		c := newCourier(t, m.Router("A"))
		c.failures = map[string]int32{"B": 0} // a courier does not wait for slow answers
		if got := c.trace(to("all/x")).JSON; !regexp.MustCompile(`"rttMs":2\d\b`).MatchString(got) {
			t.Errorf("want about 20 ms in %s", got)
		}
	})
}

func TestPathsThatEndEarly(t *testing.T) {
	comparePaths(t, func(t *testing.T, l *pathLog) {
		o := bubble.Options{Addresses: append([]config.Address{{Prefix: "spare", Fallback: true}, {Prefix: "jobs", WorkQueue: true}}, rules.Addresses...)}
		o.Exchanges = []config.Exchange{{Name: "x", Address: "x", MatchMethod: "amqp"}}
		o.Bindings = []config.Binding{{Exchange: "x", Key: "picky", NextHop: "all/picky"}, {Exchange: "x", Key: "back", NextHop: "x"}}
		a := bubble.New(t, o)
		receive(t, a, "picky", "all/picky", "JMSType = 'wanted'", 1)
		receive(t, a, "regular", "spare/x", "", 1)
		receive(t, a, "fallback", "spare/x", "", 1, "qd.fallback")
		dial(t, a, "sender").MustSession().MustSender("nobody", raw.SenderOptions{})
		l.add("A topic has no subscription.", a, "news/a")
		l.add("A sender waits for a receiver.", a, "nobody")
		l.add("An anonymous sender does not wait.", a, "nothing", "anonymous", true)
		l.add("A job of an anonymous sender waits.", a, "jobs/x", "anonymous", true)
		l.add("The selector matches the given message.", a, "all/picky", "message", withSubject("wanted"))
		l.add("The selector behind a binding does not match.", a, "x", "message", withSubject("picky"))
		l.add("A binding leads back to its exchange.", a, "x", "message", withSubject("back"))
		l.add("The fallback is not needed.", a, "spare/x")
	})
}
