package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// problems are those that a router has now: kind and name.
func problems(r *bubble.Router) (list []string) {
	synctest.Wait()
	for _, p := range r.Inside().Problems() {
		list = append(list, string(p.Kind)+" "+p.Name)
	}
	return list
}

func wantProblems(t *testing.T, why string, r *bubble.Router, want ...string) {
	t.Helper()
	if got := problems(r); !slices.Equal(got, want) {
		t.Errorf("%s: router %s has the problems %q, want %q", why, r.ID, got, want)
	}
}

// A receiver that asks for one message at a time has no credit most of the time. It is neither blocked nor stuck until it asks
// no more.
func TestProblems_ReceiversThatPull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Inside().StuckAfter(10 * time.Second)
		in := r.Receiver("in", "q", 0)
		out := r.Sender("out", "q")
		for id := range uint32(100) {
			out.Write(With(Transfer(0, id), Text("m")))
			synctest.Wait()
		}
		for id := range uint32(60) {
			in.Write(Flow(0, id, 1))
			synctest.Wait()
			in.Write(Accept(id))
			time.Sleep(500 * time.Millisecond)
			if n := r.Inside().Overview().Totals.Blocked; n != 0 {
				t.Fatalf("after %d messages %d links are blocked", id, n)
			}
		}
		wantProblems(t, "while it asks, and its backlog shrinks", r)
		time.Sleep(17 * time.Second)
		wantProblems(t, "when it asks no more", r, "stuck-receiver q")
		in.Write(Flow(0, 60, 100))
		synctest.Wait()
		for id := uint32(60); id < 100; id++ {
			in.Write(Accept(id))
		}
		time.Sleep(2 * time.Second)
		wantProblems(t, "when it has all", r)
	})
}

// A delivery is stuck if it was unsettled for long when its link was looked at. It may have been settled since.
func TestStuckDelivery_SettledAfterTheLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Inside().StuckAfter(10 * time.Second)
		in := r.Receiver("in", "q", 1)
		out := r.Sender("out", "q")
		time.Sleep(3500 * time.Millisecond)
		out.Write(With(Transfer(0, 0), Text("m")))
		time.Sleep(9700 * time.Millisecond)
		r.Inside().Links() // looks, as management does
		in.Write(Accept(0))
		time.Sleep(1500 * time.Millisecond)
		if n := r.Inside().Snapshot().LinksStuck; n != 0 {
			t.Errorf("%d links are stuck", n)
		}
	})
}

// A receiver that has asked for many messages answers one after the other. The last ones wait for long then, and nothing is
// stuck, as long as the oldest one is answered.
func TestProblems_ReceiversThatAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Inside().StuckAfter(10 * time.Second)
		in, out := r.Receiver("in", "q", 100), r.Sender("out", "q")
		for id := range uint32(100) {
			out.Write(With(Transfer(0, id), Text("m")))
			time.Sleep(time.Millisecond) // the router tells them apart by when it sent them
		}
		for id := range uint32(20) {
			time.Sleep(2 * time.Second)
			in.Write(Accept(id))
			if got := problems(r); len(got) > 0 {
				t.Errorf("after %d messages the problems are %q", id, got)
			}
		}
		wantProblems(t, "while it works, and its backlog shrinks", r)
		for id := uint32(21); id < 31; id++ {
			time.Sleep(2 * time.Second)
			in.Write(Accept(id))
		}
		wantProblems(t, "when it has left one out", r, "stuck-receiver q")
		if got, want := r.Inside().Problems()[0].Text, `in (pipe) has not settled a message from "q", although it settles others`; got != want {
			t.Errorf("%q, want %q", got, want)
		}
		in.Write(Accept(20))
		time.Sleep(time.Second) // for as long an answer holds
		wantProblems(t, "when it has answered that, too", r)
		time.Sleep(17 * time.Second)
		wantProblems(t, "when it has stopped", r, "stuck-receiver q")
		if got, want := r.Inside().Problems()[0].Text, `in (pipe) has 69 messages from "q" and does not settle them`; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

func TestProblems_NobodyReceives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Connect("out").Attach(Sending("out", 0, "mails"))
		time.Sleep(9 * time.Second)
		wantProblems(t, "a moment ago", r)
		time.Sleep(8 * time.Second)
		wantProblems(t, "for long", r, "no-receivers mails")
		if p := r.Inside().Problems()[0]; !slices.Equal(p.Peers, []string{"out"}) || time.Since(p.Since) < 10*time.Second {
			t.Errorf("%+v", p)
		}
		r.Receiver("in", "mails", 1)
		wantProblems(t, "with a receiver", r)
	})
}

// However many problems there are, and however long the names are that clients choose, the list stays short, and says how many there
// are.
func TestProblems_Many(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Inside().StuckAfter(10 * time.Second)
		long := strings.Repeat("long", 1000)
		for i := range 150 {
			q := fmt.Sprint(long, i)
			r.Receiver(fmt.Sprint("in", i, long), q, 1)
			r.Sender(fmt.Sprint("out", i), q).Write(With(Transfer(0, 0), Text("m")))
		}
		idle := r.Connect("idle")
		for i := range uint32(120) {
			idle.Attach(Sending(fmt.Sprint(i), i, fmt.Sprint("nobody", i)))
		}
		time.Sleep(20 * time.Second)
		list := r.Inside().Problems()
		texts, ids, others := 0, make(map[string]bool), make(map[string]int)
		for _, p := range list {
			texts += len(p.Text) + len(p.Command) + len(p.ID()) + len(strings.Join(p.Peers, ""))
			ids[p.ID()] = true
			if p.Others > 0 {
				others[p.Text+": "+p.Command] = p.Others
			}
		}
		if len(list) != 202 || len(ids) != len(list) || texts > 202*1000 {
			t.Errorf("%d problems, %d names, %d bytes", len(list), len(ids), texts)
		}
		if want := map[string]int{
			"50 other clients keep messages waiting at router router: sluice stat links --stuck":                  50,
			"20 other addresses have no receiver, and their senders wait at router router: sluice stat addresses": 20,
		}; !maps.Equal(others, want) {
			t.Errorf("%v, want %v", others, want)
		}
	})
}

// A broker whose queue is full gives no credit. That is told, wherever its senders are, and nobody is to close its connection.
func TestProblems_FullQueues(t *testing.T) {
	const commands = "sluice stat auto-links; sluice stat links --stuck routed.1"
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{
			AutoLinks:  []config.AutoLink{{Address: "linked", ContainerID: "broker"}},
			LinkRoutes: []config.LinkRoute{bubble.Route(t, config.LinkRoute{Prefix: "routed", ContainerID: "broker", Direction: "in"})},
		})
		r.Inside().StuckAfter(10 * time.Second)
		b := broker(r)
		answer(b)
		r.Sender("shop", "linked").Write(With(Transfer(0, 0), Text("m")))
		r.Connect("mill").Write(Sending("out", 0, "routed.1"))
		answer(b)
		time.Sleep(5 * time.Second)
		wantProblems(t, "a moment ago", r)
		time.Sleep(20 * time.Second)
		wantProblems(t, "for long", r, "stuck-receiver linked", "full-address routed.1")
		list := r.Inside().Problems()
		if got := list[0].Command + "; " + list[1].Command; got != commands {
			t.Errorf("the commands are %s, want %s", got, commands)
		}
		if got, want := list[1].Text, `broker broker takes no more messages for "routed.1", and 1 sender waits at router router`; got != want || !slices.Equal(list[1].Peers, []string{"mill"}) {
			t.Errorf("%s: %q", got, list[1].Peers)
		}
		b.Write(On(0, Flow(0, 0, 10)), On(1, Flow(0, 0, 10)))
		time.Sleep(time.Second)
		b.Write(On(0, Accept(0)))
		time.Sleep(2 * time.Second)
		wantProblems(t, "when there is room", r)
	})
}

// A router whose connection is lost is lost with it. One that is stopped says so before.
func TestProblems_LostRouters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C")
		m.Join("A", "B", 1)
		c := m.Join("B", "C", 1)
		m.Settle()
		a := m.Router("A")
		wantProblems(t, "all are there", a)
		c.Cut()
		m.Settle()
		wantProblems(t, "C cannot be reached", a, "lost-router C")
		wantProblems(t, "C cannot be reached", m.Router("B"), "lost-router C")
		if !a.Inside().Forget("C") || a.Inside().Forget("D") {
			t.Error("C is to be forgotten, and D is not known")
		}
		wantProblems(t, "C is forgotten here", a)
		wantProblems(t, "and not there", m.Router("B"), "lost-router C")
		m.Join("B", "C", 1)
		m.Settle()
		wantProblems(t, "C is back", m.Router("B"))
		m.Router("C").Stop()
		m.Settle()
		wantProblems(t, "C was stopped", a)
		wantProblems(t, "C was stopped", m.Router("B"))
	})
}

func TestProblems_CutOffRouterCountsItsJobs(t *testing.T) {
	for _, kind := range []measure.ProblemKind{measure.NoUplink, measure.LostRouter} {
		t.Run(string(kind), bubbles(func(t *testing.T) {
			o := bubble.Options{Addresses: []config.Address{{Prefix: "jobs", WorkQueue: true}}}
			m := bubble.NewMesh(t, o, "office")
			var line *bubble.Cable
			if kind == measure.NoUplink {
				line = m.AddEdge(o, "shop").Join(m.Router("office"))
			} else {
				m.Add(o, "shop")
				line = m.Join("office", "shop", 1)
			}
			m.Settle()
			line.Cut()
			till := newAnonymousClient(t, m.Router("shop"))
			till.submit(3, "jobs/a")
			till.submit(4, "jobs/b")
			wait(40)
			if p := m.Router("shop").Inside().Problems()[0]; p.Kind != kind || !strings.Contains(p.Text, "shop holds 7 messages") {
				t.Errorf("at the shop: %+v", p)
			}
			if p := m.Router("office").Inside().Problems()[0]; strings.Contains(p.Text, "holds") || !strings.HasPrefix(p.Advice, "Check its network") {
				t.Errorf("at the office: %+v", p)
			}
		}))
	}
}

// An edge router is missed by the router that it was connected to, until it is connected anywhere.
func TestProblems_LostEdgeRouters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		n.up.Cut()
		n.Soon()
		time.Sleep(30 * time.Second)
		wantProblems(t, "its connection is lost", n.Router("A"), "lost-router E")
		n.e.Join(n.Router("B"))
		n.Soon()
		wantProblems(t, "it is connected to B", n.Router("A"))
		n.e.Stop()
		n.Soon()
		wantProblems(t, "it was stopped", n.Router("B"))
	})
}

// Who wants to send to an address that nobody receives from is told once, by the router that he is connected to.
func TestProblems_NobodyReceivesBehindAnEdgeRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		n.e.Connect("out").Attach(Sending("out", 0, "mails"))
		time.Sleep(20 * time.Second)
		wantProblems(t, "of its client", n.e, "no-receivers mails")
		wantProblems(t, "of the edge router's client", n.Router("A"))
		n.Router("A").Connect("out").Attach(Sending("out", 0, "mails"))
		time.Sleep(10 * time.Second)
		wantProblems(t, "of a client of its own, too", n.Router("A"), "no-receivers mails")
	})
}

// The names in commands are chosen by clients. What they have written does not run.
func TestProblems_CommandsAreQuoted(t *testing.T) {
	for text, want := range map[string]string{
		"orders": "orders", "a/b.c-1": "a/b.c-1", "": "''", "$(reboot)": "'$(reboot)'", "it's": `'it'\''s'`, "a;b": "'a;b'", "-x": "'-x'", "müll": "'müll'",
	} {
		if got := measure.Argument(text); got != want {
			t.Errorf("%q is %s, want %s", text, got, want)
		}
	}
}

// Where very many addresses lack a receiver, those are listed that have lacked one for longest, and a line stands for
// the others.
func TestProblems_ManyAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		c := r.Connect("out")
		for i := range 300 {
			if i == 100 {
				time.Sleep(time.Minute)
			}
			name := fmt.Sprintf("a%03d", i)
			c.Attach(Sending(name, uint32(i), name))
		}
		time.Sleep(time.Minute)
		got := problems(r)
		if len(got) != 101 || got[0] != "no-receivers a000" || got[99] != "no-receivers a099" || got[100] != "no-receivers " {
			t.Errorf("%d: %v", len(got), got)
		}
	})
}

// A queue keeps its messages while nobody receives. That is its purpose.
func TestProblems_QueueWithoutReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "jobs", ContainerID: "broker", In: true}}})
		answer(broker(r))
		wait(20)
		wantProblems(t, "only the queue has messages", r)
		r.Connect("out").Attach(Sending("out", 0, "jobs"))
		wait(20)
		wantProblems(t, "a client waits, too", r, "no-receivers jobs")
		if p := r.Inside().Problems()[0]; !strings.Contains(p.Text, "1 sender waits") {
			t.Error(p.Text)
		}
	})
}

// Senders to a queue wait for its broker, and not for a receiver.
func TestProblems_QueueIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "jobs", ContainerID: "broker"}}})
		r.Connect("out").Attach(Sending("out", 0, "jobs"))
		wait(20)
		wantProblems(t, "the broker has never connected", r, "no-receivers jobs")
		if p := r.Inside().Problems()[0]; !strings.HasPrefix(p.Text, `address "jobs" has no link to its queue, and 1 sender waits`) || p.Command != "sluice stat auto-links" {
			t.Errorf("%+v", p)
		}
	})
}

// Clients that a full vhost refuses are refused logins: otherwise nobody would see why they cannot connect.
func TestProblems_VhostIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vhosts := everybody(func(*config.Group) {})
		vhosts[0].MaxConnections = 1
		r := bubble.New(t, bubble.Options{Vhosts: vhosts})
		r.Connect("first")
		for range 2 {
			p := r.Dial()
			p.Write(Header(frames.ProtoAMQP), Open("another"))
			p.WantHeader("", frames.ProtoAMQP)
			p.Until("", "close ~condition=amqp:resource-limit-exceeded")
		}
		wantProblems(t, "two were refused", r, "refused-login anonymous")
		if p := r.Inside().Problems()[0]; !strings.Contains(p.Text, "has refused 2 logins of anonymous from ") || !strings.Contains(p.Text, "maxConnections") {
			t.Errorf("%+v", p)
		}
	})
}

// A refused login is a problem of the one who tried, for ten minutes after the last attempt. Successful ones are none.
func TestProblems_RefusedLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Listener: config.Listener{SASLUsersFile: usersFile(t), SASLMechanisms: []string{"PLAIN"}}})
		for _, login := range []string{"\x00u\x00p", "\x00u\x00wrong", "\x00stranger\x00p", "\x00u\x00wrong again"} {
			p := r.Dial()
			p.Write(Header(frames.ProtoSASL), SASL(&frames.SASLInit{Mechanism: "PLAIN", InitialResponse: []byte(login)}))
			p.WantHeader("", frames.ProtoSASL)
			p.Until("", "sasl-outcome")
			p.Drop()
		}
		wantProblems(t, "after three refusals", r, "refused-login stranger", "refused-login u")
		for _, p := range r.Inside().Problems() {
			if p.Name == "u" && !strings.Contains(p.Text, "has refused 2 logins of u from ") {
				t.Error(p.Text)
			}
		}
		wait(11 * 60)
		wantProblems(t, "long after them", r)
	})
}

// Retries against the policy are not guesses: one success clears any number of them.
func TestProblems_DeniedThenAdmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Vhosts: everybody(func(g *config.Group) { g.Users = []string{"other"} })})
		for range 12 {
			p := r.Dial()
			p.Write(Header(frames.ProtoAMQP), Open("shop"))
			p.WantHeader("", frames.ProtoAMQP)
			p.Until("", "close ~condition=amqp:resource-limit-exceeded")
			p.Drop()
		}
		wait(1)
		wantProblems(t, "the user is in no group", r, "refused-login anonymous")
		if err := r.Policies().SetVhost(everybody(func(*config.Group) {})[0]); err != nil {
			t.Fatal(err)
		}
		r.Connect("shop")
		wantProblems(t, "the user is admitted", r)
	})
}

// A clean stop is no problem, but it is recorded until the router returns or is forgotten.
func TestStoppedRouters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		a, begun := n.Router("A"), time.Now()
		want := func(why string, want ...string) {
			t.Helper()
			var got []string
			for _, r := range a.Inside().StoppedRouters() {
				got = append(got, fmt.Sprintf("%s edge=%v minute=%d", r.ID, r.Edge, r.Since.Sub(begun)/time.Minute))
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: the stopped routers are %q, want %q", why, got, want)
			}
		}
		want("at first")
		n.e.Stop()
		wait(120)
		n.Router("B").Stop()
		wait(3600)
		want("an hour later", "B edge=false minute=2", "E edge=true minute=0")
		if ids := a.Inside().UnreachableRouters(); len(ids) > 0 {
			t.Errorf("%q count as unreachable", ids)
		}
		n.e.Restart()
		n.Router("B").Restart()
		wait(30)
		want("when they are back")

		n.up.Cut()
		n.Router("B").Stop()
		wait(30)
		if !a.Inside().Forget("B") {
			t.Error("B cannot be forgotten")
		}
		wait(1)
		want("when B is forgotten, and E is lost")
	})
}
