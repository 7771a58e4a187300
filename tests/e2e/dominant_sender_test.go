package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// A congestion has a receiver at router B, and senders at B and at the edge routers E and F of router A.
type congestion struct {
	*filterNet
	stop chan struct{}
}

func newCongestion(t *testing.T, limit int) *congestion {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "news", Distribution: config.Topic}, {Prefix: "jobs", WorkQueue: true}}}
	m := bubble.NewMesh(t, o, "A", "B").Line()
	m.AddEdge(o, "F").Join(m.Router("A"))
	o.Vhosts = ratePolicy(limit)
	m.AddEdge(o, "E").Join(m.Router("A"))
	m.Settle()
	for _, r := range m.Routers() {
		r.Inside().StuckAfter(30 * time.Second)
	}
	c := &congestion{&filterNet{m, t, m.Router("E"), m.Router("B")}, make(chan struct{})}
	t.Cleanup(func() { close(c.stop) })
	return c
}

func (c *congestion) every(interval time.Duration, f func()) {
	go func() {
		for {
			select {
			case <-c.stop:
				return
			case <-time.After(interval):
				f()
			}
		}
	}()
}

// consume takes 100 messages a second.
func (c *congestion) consume(source string) {
	in := c.session(c.last).MustReceiver(source, rawclient.ReceiverOptions{})
	c.every(500*time.Millisecond, func() { in.AddCredit(50) })
	wait(3)
}

// trickle sends a message every two seconds.
func (c *congestion) trickle(router, to string) {
	out := c.session(c.Router(router)).MustSender(to, rawclient.SenderOptions{})
	c.every(2*time.Second, func() { _ = out.Send(txnMessage(to, 0, 8), false) }) // it fails when the test has ended
}

func (c *congestion) flood(router, target, to string, settled bool) *rawclient.Sender {
	out := c.session(c.Router(router)).MustSender(target, rawclient.SenderOptions{})
	c.every(100*time.Millisecond, func() {
		for i := range 100 {
			if out.Send(txnMessage(to, i, 8), settled) != nil {
				return
			}
		}
	})
	return out
}

// named returns the dominant senders of all routers.
func (c *congestion) named() (list []string) {
	for _, r := range c.Routers() {
		for _, p := range r.Inside().Problems() {
			if p.Kind == measure.DominantSender {
				list = append(list, fmt.Sprintf("%s: %s: %s. %s", r.ID, p.Heading, p.Text, p.Advice))
			}
		}
	}
	return list
}

func (c *congestion) want(why, router string, parts ...string) {
	c.t.Helper()
	got := c.named()
	missing := func(part string) bool { return !strings.Contains(got[0], part) }
	switch {
	case router == "" && len(got) == 0:
	case len(got) != 1 || !strings.HasPrefix(got[0], router+":") || slices.ContainsFunc(parts, missing):
		c.t.Errorf("%s: got %q, want one at router %q with %q", why, got, router, parts)
	}
}

// The flooding sender is named at its own router, and the senders that it delays are not.
func TestDominantSender(t *testing.T) {
	for name, c := range map[string]struct {
		router, source, target, to string
		settled                    bool
		limit                      int
		want                       []string
	}{
		"at the receiver's router": {"B", "q", "q", "q", false, 0, []string{`"q"`, "set maxMessagesPerSecond"}},
		"at an edge router":        {"E", "q", "q", "q", false, 0, []string{`"q"`, "set maxMessagesPerSecond"}},
		"pre-settled":              {"E", "q", "q", "q", true, 0, []string{`"q"`}},
		"anonymous":                {"A", "q", "", "q", false, 0, []string{`"q"`}},
		"anonymous at an edge":     {"E", "q", "", "q", false, 0, []string{`"q"`}},
		"anonymous, pre-settled":   {"A", "q", "", "q", true, 0, []string{"on anonymous links"}},
		"work queue":               {"A", "jobs", "jobs", "jobs", false, 0, []string{`"jobs"`}},
		"subscription":             {"E", "$share/billing/news/#", "news/a", "news/a", false, 0, []string{`"news/a"`}},
		"topic, pre-settled":       {"E", "news/#", "news/a", "news/a", true, 0, []string{`"news/a"`}},
		"with a limit":             {"E", "q", "q", "q", false, 200, []string{"lower maxMessagesPerSecond", "from 200"}},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newCongestion(t, c.limit)
			n.consume(c.source)
			for _, router := range []string{"B", "E", "F"} {
				n.trickle(router, c.to)
			}
			out := n.flood(c.router, c.target, c.to, c.settled)
			wait(20)
			n.want("a burst", "")
			wait(40)
			n.want("a flood", c.router, c.want...)
			n.check(out.Detach())
			wait(20)
			n.want("after the flood", "")
		}))
	}
}

// A sender that is alone at its router is named even if the senders that it delays are elsewhere.
func TestDominantSender_OthersAreElsewhere(t *testing.T) {
	for flooder, heading := range map[string]string{"B": "One sender dominates", "F": "One sender outpaces"} {
		t.Run(flooder, bubbles(func(t *testing.T) {
			n := newCongestion(t, 0)
			n.consume("q")
			n.trickle("E", "q")
			n.flood(flooder, "q", "q", false)
			wait(60)
			n.want("a flood", flooder, heading)
		}))
	}
}

// A distant sender has unused credit for much of the time, because each grant takes a round trip to be used.
func TestDominantSender_CreditInFlight(t *testing.T) {
	bubbles(func(t *testing.T) {
		n := newCongestion(t, 0)
		in := n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{})
		wait(3)
		out := n.session(n.last).MustSender("q", rawclient.SenderOptions{})
		n.trickle("B", "q")
		time.Sleep(123 * time.Millisecond) // so that no scan coincides with a stall
		for range 60 {
			for i := range out.Credit() {
				n.check(out.Send(txnMessage("q", i, 8), false))
			}
			time.Sleep(300 * time.Millisecond)
			in.AddCredit(100)
			time.Sleep(700 * time.Millisecond)
		}
		n.want("a flood", "B", `"q"`)
	})(t)
}

func TestDominantSender_NobodyToBlame(t *testing.T) {
	for name, start := range map[string]func(*congestion){
		"equal senders": func(n *congestion) {
			n.consume("q")
			for range 3 {
				n.flood("A", "q", "q", false)
			}
		},
		"a stuck receiver": func(n *congestion) {
			n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{}).AddCredit(5)
			n.flood("A", "q", "q", false)
		},
		"a receiver that was stuck until lately": func(n *congestion) {
			in := n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{Manual: true})
			n.flood("A", "q", "q", false)
			wait(50)
			n.consume("q")
			for range 15 {
				wait(1)
				n.want("after the stall", "")
			}
			n.check(in.Detach())
			_ = n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{Credit: 1000})
		},
		"a burst that ends just in time": func(n *congestion) {
			n.consume("q")
			out := n.flood("A", "q", "q", false)
			wait(27)
			_ = n.session(n.last).MustReceiver("q", rawclient.ReceiverOptions{Credit: 1000})
			for range 15 {
				wait(1)
				n.want("after the burst", "")
			}
			n.check(out.Detach())
		},
		"a lone sender": func(n *congestion) {
			n.consume("jobs")
			n.flood("B", "jobs", "jobs", false)
		},
		"a limit that suffices": func(n *congestion) {
			n.consume("q")
			n.flood("E", "q", "q", false)
		},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n := newCongestion(t, 10)
			start(n)
			wait(60)
			n.want(name, "")
		}))
	}
}

// A receiver with a large prefetch causes no backpressure, but its backlog delays other messages all the same.
func TestDominantSender_LargePrefetch(t *testing.T) {
	for address, router := range map[string]string{"q": "A", "jobs": ""} {
		t.Run(address, bubbles(func(t *testing.T) {
			n := newCongestion(t, 0)
			in := n.session(n.last).MustReceiver(address, rawclient.ReceiverOptions{Manual: true})
			in.AddCredit(100_000)
			wait(3)
			out := n.session(n.Router("A")).MustSender(address, rawclient.SenderOptions{})
			for i := range 600 + 60*20 {
				n.check(out.Send(txnMessage(address, i, 8), false))
				if i >= 600 {
					time.Sleep(50 * time.Millisecond)
					in.Settle(amqp.DeliveryNumber(i-600), messaging.Accepted)
				}
			}
			n.want("600 messages at the receiver", router)
		}))
	}
}
