package e2e

import (
	"strings"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// An out auto-link is the worker of a declared subscription.

const storedSubscription = "$share/billing/t/#"

func storingOptions(declarations ...config.Address) bubble.Options {
	return bubble.Options{Addresses: append([]config.Address{{Prefix: "t", Distribution: config.Topic}}, declarations...)}
}

func withStoringLink(o bubble.Options) bubble.Options {
	o.AutoLinks = []config.AutoLink{{Address: storedSubscription, ExternalAddress: "billing", ContainerID: "broker"}}
	return o
}

// publishEvents sends events whose body and whose property k are the given texts.
func publishEvents(t *testing.T, out *rawclient.Sender, texts ...string) {
	t.Helper()
	for _, text := range texts {
		m := &messaging.Message{ApplicationProperties: encoding.Map{{Key: "k", Value: text}}, Body: text}
		if err := out.Send(encoded(t, m), false); err != nil {
			t.Fatal(err)
		}
	}
	wait(2)
}

func wantEventsAccepted(t *testing.T, out *rawclient.Sender, n int) {
	t.Helper()
	if got := out.Result(); got.Accepted != n || got.Settled != n {
		t.Errorf("the publisher heard %+v, want %d times accepted", got, n)
	}
}

func TestAutoLinkWorker_StoresEvents(t *testing.T) {
	for _, place := range [][2]string{{"A", "A"}, {"E", "B"}, {"B", "E"}, {"E", "E"}} {
		t.Run("publisher at "+place[0]+", broker at "+place[1], bubbles(func(t *testing.T) {
			options := func(id string) bubble.Options {
				o := storingOptions(config.Address{Pattern: storedSubscription, Selector: "k <> 'other'", ClientID: "shop"})
				if id == place[1] {
					return withStoringLink(o)
				}
				return o
			}
			m := bubble.NewMesh(t, options("A"), "A")
			m.Add(options("B"), "B")
			m.Line().AddEdge(options("E"), "E").Join(m.Router("A"))
			out := (&filterNet{Mesh: m, t: t}).session(m.Router(place[0])).MustSender("t/a", rawclient.SenderOptions{})
			publishEvents(t, out, "early")
			wantEventsAccepted(t, out, 0)
			b := newStoringBroker(m.Router(place[1]), false)
			wait(2)
			publishEvents(t, out, "other", "late")
			b.wantStored(t, "billing", "early", "late")
			wantEventsAccepted(t, out, 3)
		}))
	}
}

func TestAutoLinkWorker_FollowsDeclaration(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, withStoringLink(storingOptions()))
		b := newStoringBroker(r, false)
		wantStatus := func(oper, lastError string) {
			t.Helper()
			wait(1)
			if l := r.AutoLinks()[0]; l.Oper != oper || !strings.HasPrefix(l.LastError, lastError) || (lastError == "" && l.LastError != "") {
				t.Errorf("the auto-link is %s with the error %q, want %s with %q", l.Oper, l.LastError, oper, lastError)
			}
		}
		wantStatus("failed", "the subscription is not declared")
		out := (&filterNet{Mesh: r.Mesh(), t: t}).session(r).MustSender("t/a", rawclient.SenderOptions{})
		for _, a := range []config.Address{{Selector: "k = 'a'"}, {Selector: "k = 'b'"}, {Selector: "k = 'b'", SingleActive: true}, {ClientID: "shop"}} {
			a.Pattern = storedSubscription
			r.ReloadWith(a)
			wantStatus("active", "")
			publishEvents(t, out, "a", "b")
			if n := r.Inside().Shared.Table.Topics.Subscriptions(); n != 1 {
				t.Errorf("with %+v there are %d subscriptions", a, n)
			}
		}
		r.ReloadWith()
		wantStatus("failed", "the subscription is not declared")
		publishEvents(t, out, "a")
		b.wantStored(t, "billing", "a", "b", "b", "a", "b")
		wantEventsAccepted(t, out, 9)
	})(t)
}

func TestAutoLinkWorker_NeedsRightToTopics(t *testing.T) {
	sources := func(names ...string) []config.Vhost {
		return everybody(func(g *config.Group) { g.Sources = names })
	}
	for name, c := range map[string]struct {
		sources []string
		links   int
	}{
		"all topics":        {[]string{"t", "t/*", "t.*"}, 1},
		"some topics":       {[]string{"t/a"}, 0},
		"subscription name": {[]string{"$share*", "billing"}, 0},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			o := withStoringLink(storingOptions(config.Address{Pattern: storedSubscription}))
			o.Vhosts = sources(c.sources...)
			r := bubble.New(t, o)
			p := r.Broker("broker")
			if n := len(answer(p)); n != c.links {
				t.Fatalf("%d auto-links, want %d; the error is %q", n, c.links, r.AutoLinks()[0].LastError)
			}
			if c.links == 0 {
				return
			}
			p.WantAnything()
			change := func(names ...string) {
				if err := r.Policies().SetVhost(sources(names...)[0]); err != nil {
					t.Fatal(err)
				}
			}
			change("t*")
			p.WantIdle("the broker may still receive from all topics")
			change("t/a", "$share*")
			p.Want("the broker has lost some topics", "detach ~sources")
		}))
	}
}
