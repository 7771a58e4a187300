package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

const groupAll = `vhost "$default", group "all"`

func wantRefusals(t *testing.T, r *bubble.Router, want ...string) {
	t.Helper()
	synctest.Wait()
	var got []string
	for _, row := range r.Inside().Refusals() {
		got = append(got, fmt.Sprintf("%d %s %q: %s", row.Count, row.Kind, row.Address, row.Rule))
	}
	if !slices.Equal(got, want) {
		t.Errorf("router %s has recorded %q, want %q", r.ID, got, want)
	}
}

// wantRefusal looks for one row among others.
func wantRefusal(t *testing.T, r *bubble.Router, kind, address, rule string) {
	t.Helper()
	synctest.Wait()
	rows := r.Inside().Refusals()
	if !slices.ContainsFunc(rows, func(r measure.Refusal) bool { return r.Kind == kind && r.Address == address && r.Rule == rule }) {
		t.Errorf("router %s has recorded %+v, want a %s for %q refused by %s", r.ID, rows, kind, address, rule)
	}
}

// wantProblem returns the only problem of a kind, whose text must have all parts.
func wantProblem(t *testing.T, r *bubble.Router, kind measure.ProblemKind, parts ...string) measure.Problem {
	t.Helper()
	synctest.Wait()
	list := slices.DeleteFunc(r.Inside().Problems(), func(p measure.Problem) bool { return p.Kind != kind })
	if len(list) != 1 {
		t.Fatalf("router %s has the problems %q, want one of kind %s", r.ID, problems(r), kind)
	}
	for _, part := range parts {
		if !strings.Contains(list[0].Text, part) {
			t.Errorf("%q lacks %q", list[0].Text, part)
		}
	}
	return list[0]
}

func onlyQ(g *config.Group) {
	g.Sources, g.Targets = []string{"q"}, []string{"q"}
	g.AllowAnonymousSender, g.AllowUserIDProxy = true, false
}

// Each refusal is recorded once, even if it ends its link or connection too.
func TestRefusals_Recorded(t *testing.T) {
	send := func(target string, p messaging.Properties, size int) func(*testing.T, *bubble.Router) *peer.Peer {
		return func(t *testing.T, r *bubble.Router) *peer.Peer {
			out := r.Sender("out", target)
			m := &messaging.Message{Properties: &p, Body: strings.Repeat("m", size)}
			out.Write(peer.With(peer.Transfer(0, 0), encoded(t, m)))
			return out
		}
	}
	write := func(items ...any) func(*testing.T, *bubble.Router) *peer.Peer {
		return func(_ *testing.T, r *bubble.Router) *peer.Peer {
			p := r.Connect("client")
			p.Write(items...)
			return p
		}
	}
	for name, c := range map[string]struct {
		provoke func(*testing.T, *bubble.Router) *peer.Peer
		want    string
	}{
		"sender":   {write(peer.Sending("l", 0, "secret")), `1 link "secret": ` + groupAll},
		"receiver": {write(peer.Receiving("l", 0, "secret")), `1 link "secret": ` + groupAll},
		"session":  {write(peer.Detach(7, true)), `1 link "": amqp:session:unattached-handle`},
		"frame":    {write(peer.Begin()), `1 connection "": amqp:not-allowed`},
		"target":   {send("", messaging.Properties{To: "secret"}, 1), `1 message "secret": ` + groupAll},
		"user-id":  {send("q", messaging.Properties{UserID: []byte("root")}, 1), `1 message "q": ` + groupAll},
		"size":     {send("q", messaging.Properties{}, 2000), `1 message "q": maxMessageSize`},
		"HTTP": {func(_ *testing.T, r *bubble.Router) *peer.Peer {
			p := r.Dial()
			p.Write([]byte("GET / HTTP/1.1\r\n\r\n"))
			return p
		}, `1 connection "": protocol`},
		"host": {func(_ *testing.T, r *bubble.Router) *peer.Peer {
			r.Connect("second")
			p := r.Dial()
			p.Write(peer.Header(frames.ProtoAMQP), peer.Open("third"))
			return p
		}, `1 connection "": policy`},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			r := policed(t, func(g *config.Group) {
				onlyQ(g)
				g.MaxMessageSize, g.PerHost = 1000, 2
			})
			r.Receiver("in", "q", 10)
			p := c.provoke(t, r)
			wait(1)
			p.Drop()
			wait(30)
			wantRefusals(t, r, c.want)
		}))
	}
}

func TestRefusals_TimeoutsAreNone(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.NewMesh(t, bubble.Options{}, "A").Router("A")
		for _, dial := range []func() *peer.Peer{r.Dial, r.DialEdge} {
			dial()
			dial().Write(peer.Header(frames.ProtoAMQP))
			dial().Write(peer.Header(frames.ProtoSASL))
		}
		wait(120)
		if n := r.Connections(); n != 0 {
			t.Errorf("%d connections have not timed out", n)
		}
		wantRefusals(t, r)
	})(t)
}

func TestRefusals_Tenant(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := acmeListener
		o.Vhosts = everybody(onlyQ)
		o.Vhosts[0].Hostname = "acme"
		r := bubble.New(t, o)
		p := r.Sender("tenant", "")
		p.Write(peer.Sending("l", 1, "a"), peer.With(peer.Transfer(0, 0), messageFor(t, "other/b", "m")))
		const rule = `vhost "acme", group "all"`
		wantRefusals(t, r, `1 link "acme/a": `+rule, `1 message "acme/other/b": `+rule)
	})(t)
}

func refuseDevice(r *bubble.Router, n int) {
	p := r.DialFrom(fmt.Sprint("10.0.0.", n)).Connect("device")
	p.Write(peer.Sending("l", 0, fmt.Sprint("telemetry/", n)))
	p.Until("", "detach closed")
	p.Drop()
}

func TestRefusals_OneClientPersists(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := policed(t, onlyQ)
		for range 3 {
			wantProblems(t, "a mistake or two", r)
			refuseDevice(r, 1)
			wait(15)
		}
		wantProblem(t, r, measure.PersistentRefusal, `3 links of anonymous from 10.0.0.1 for "telemetry/1"`, groupAll)
		wait(120)
		wantProblems(t, "it has stopped", r)
	})(t)
}

func TestRefusals_ManyDevicesOnce(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := policed(t, onlyQ)
		for n := range 100 {
			refuseDevice(r, n+1)
		}
		wait(45)
		wantProblem(t, r, measure.PersistentRefusal, "100 links", "and 97 more", groupAll)
	})(t)
}

func TestRefusals_EdgeRouter(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{Vhosts: everybody(onlyQ)}, "A")
		m.AddEdge(bubble.Options{}, "E").Join(m.Router("A"))
		wait(40)
		wantProblem(t, m.Router("A"), measure.PersistentRefusal, "router E", groupAll)
	})(t)
}

// An older edge router that may not use management works, unless there are link routes.
func TestRefusals_ConfinedEdgeRouter(t *testing.T) {
	connectThrice := func(t *testing.T, routes []config.LinkRoute) *bubble.Router {
		r := bubble.NewMesh(t, bubble.Options{Vhosts: everybody(onlyQ), LinkRoutes: routes}, "A").Router("A")
		for range 3 {
			p := r.DialEdge()
			p.Handshake(peer.Open("E"))
			p.BeginSession(0, peer.Begin())
			p.Write(peer.Sending("requests", 0, "$management"), peer.Sending("lookups", 1, "_$qd.addr_lookup"))
			wantFrames(p, "detach ~unauthorized-access", 2)
			wait(10)
			p.Goodbye()
		}
		return r
	}
	t.Run("no link routes", bubbles(func(t *testing.T) { wantRefusals(t, connectThrice(t, nil)) }))
	t.Run("link routes", bubbles(func(t *testing.T) {
		wantProblem(t, connectThrice(t, orders), measure.PersistentRefusal, "router E", groupAll)
	}))
}
