package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/peer/find"
	"sluice/router/wire"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// A searchResult is what the client of a search has read.
type searchResult struct {
	t        *testing.T
	findings []find.Finding
	states   map[string]string
	ended    string // the detach
}

func searchFrom(t *testing.T, p *amqptest.Peer, id string) *searchResult {
	t.Helper()
	s := &searchResult{t: t, states: map[string]string{}}
	p.Write(tapAttach(fmt.Sprintf(`{"find": %q}`, id)), amqptest.Flow(0, 0, 1<<20))
	for began, isDone := time.Now(), false; !isDone && s.ended == ""; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			t.Fatalf("the search does not end; the routers are %v", s.states)
		}
		for _, f := range p.All("") {
			if code, _, _ := frames.PeekPerformative(f.Raw); code == frames.PerformativeDetach {
				s.ended = string(f.Raw)
			}
			if len(f.Payload) > 0 {
				isDone = s.read(orPanic(messaging.DecodeMessage(f.Payload)).Body.(string))
			}
		}
	}
	p.Write(&frames.Close{})
	shortly()
	p.WantAnything()
	return s
}

func (s *searchResult) read(text string) (isDone bool) {
	var r struct {
		Found   *find.Finding
		Done    bool
		Routers []struct {
			Router, State string
			CutOff        bool `json:"cut_off"`
		}
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		s.t.Fatal(err)
	}
	if r.Found != nil {
		s.findings = append(s.findings, *r.Found)
	}
	for _, status := range r.Routers {
		s.states[status.Router] = status.State
		if status.CutOff {
			s.states[status.Router] += ",cut-off"
		}
	}
	return r.Done
}

func searchAt(t *testing.T, r *bubble.Router, id string) *searchResult {
	t.Helper()
	return searchFrom(t, r.Connect("find"), id)
}

func (s *searchResult) want(want ...string) *searchResult {
	s.t.Helper()
	var got []string
	for _, f := range s.findings {
		got = append(got, f.Router+" "+f.Address+": "+f.Text)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) || s.ended != "" {
		s.t.Errorf("the search has found %q, want %q; %s", got, want, s.ended)
	}
	return s
}

func (s *searchResult) wantStates(want string) {
	s.t.Helper()
	var got []string
	for _, id := range slices.Sorted(maps.Keys(s.states)) {
		got = append(got, id+":"+s.states[id])
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("the routers are %v, want %s; %s", got, want, s.ended)
	}
}

func numberedID(n int, m *messaging.Message) { m.Properties.MessageID = fmt.Sprint("id-", n) }

func (d *depot) find(id string) *searchResult {
	d.t.Helper()
	return searchAt(d.t, d.Router, id)
}

var holdingWorker = rawclient.ReceiverOptions{Credit: 100, Manual: true}

// A stored job is followed from the disk of its site to a worker at the office.
func TestFind_StoredJob(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, office, _ := newEdgeDepot(t, storedQueue)
		d.store(jobs{to: "q", count: 30_000, edit: numberedID}) // more than a file takes
		wait(60)
		last := searchAt(t, office, "id-29999").want("depot q: on disk behind 29999 jobs")
		last.wantStates("depot:searched office:searched")
		waiting := searchAt(t, office, "id-5").want("depot q: waiting behind 5 messages; also on disk")
		if age := *waiting.findings[0].AgeMS; age < 60_000 || *last.findings[0].AgeMS > age {
			t.Errorf("the ages are %d and %d ms", age, *last.findings[0].AgeMS)
		}
		d.find("id-30000").want().wantStates("depot:searched office:searched")

		worker := d.namedSession(office, "worker").MustReceiver("q", rawclient.ReceiverOptions{Manual: true})
		worker.AddCredit(10)
		wait(1)
		d.find("id-5").want(
			"depot q: passed on to the router office, without an outcome yet; also on disk",
			"office q: at the receiver worker, which has not settled it")
		worker.Settle(0, messaging.Accepted)
		wait(1)
		d.find("id-0").want("depot q: finished: it was done, became a dead letter or was given up")
		d.find("id-29999").want("depot q: on disk behind 29998 jobs")
		d.check(worker.Detach())
		d.powerCut()
		d.find("id-29999").want("depot q: on disk behind 29998 jobs")
		logNumbers(d.client(), "q", busyWorker)
		wait(10)
		d.wantEmpty()
		d.find("id-29999").want()
	})(t)
}

func TestFind_LargeJobsAndFailingDisks(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		d.store(jobs{to: "q", count: 12, size: 1 << 20, edit: numberedID})
		d.find("id-11").want(d.ID + " q: on disk behind 11 jobs")
		d.find("id-0").want(d.ID + " q: waiting, first in line; also on disk")
		d.disk.SetCapacity(1)
		d.send(jobs{to: "q", first: 12, count: 2, edit: numberedID})
		d.find("id-13").want(d.ID + " q: waiting for the disk behind 1 job")
		d.disk.SetCapacity(1 << 30)
		d.disk.Before(func(op string) error {
			if op == "read" {
				return errors.New("input/output error")
			}
			return nil
		})
		d.find("id-11").want().wantStates(d.ID + ":incomplete")
		d.disk.Before(nil)
		logNumbers(d.client(), "q", busyWorker)
		wait(10)
		d.wantEmpty()
	})(t)
}

// A router whose search takes long does not count as silent.
func TestFind_SlowDisk(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, office, _ := newEdgeDepot(t, storedQueue)
		d.store(jobs{to: "q", count: 1100, edit: numberedID})
		d.disk.Before(func(op string) error {
			if op == "read" {
				time.Sleep(4 * time.Second)
			}
			return nil
		})
		searchAt(t, office, "id-1099").want("depot q: on disk behind 1099 jobs").wantStates("depot:searched office:searched")
		d.disk.Before(nil)
	})(t)
}

func TestFind_FailingJobs(t *testing.T) {
	for _, acceptWhen := range []string{"queued", "stored"} {
		t.Run(acceptWhen, bubbles(func(t *testing.T) {
			q, failed := storedQueue, config.Address{Prefix: "failed", WorkQueue: true}
			q.DeadLetterAddress, q.MessageGroups = "failed", true
			q.AcceptWhen, failed.AcceptWhen = acceptWhen, acceptWhen
			d := newDepot(t, storedOptions(q, failed))
			d.store(jobs{to: "q", count: 2, edit: func(n int, m *messaging.Message) {
				numberedID(n, m)
				m.Header.Durable, m.Properties.GroupID = false, "pallet"
			}})
			at, also := d.ID+" ", map[string]string{"stored": "; also on disk"}[acceptWhen]
			worker := d.client().MustReceiver("q", rawclient.ReceiverOptions{Manual: true})
			worker.AddCredit(1)
			shortly()
			d.find("id-1").want(at + "q: waiting for an earlier job to finish" + also)
			worker.Settle(0, messaging.Released)
			d.find("id-0").want(at + "q: paused until its next attempt" + also)
			d.check(worker.Detach())
			d.answerAll("q", messaging.Rejected(nil), 4)
			wait(10)
			d.find("id-1").want(at + "failed: dead letter, waiting behind 1 message" + also)
			logNumbers(d.client(), "failed", busyWorker)
			d.wantEmpty()
		}))
	}
}

func TestFind_Subscriptions(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, office, _ := newEdgeDepot(t, auditSections...)
		logNumbers(d.namedSession(d.Router, "alarm"), "t/a", holdingWorker)
		wait(1)
		d.store(jobs{to: "t/a", count: 3, edit: numberedID})
		s := searchAt(t, office, "id-2").want(
			"depot $share/audit/t/#: waiting behind 2 messages; also on disk",
			"depot t/a: at the receiver alarm, which has not settled it")
		if !slices.ContainsFunc(s.findings, func(f find.Finding) bool { return f.Topic == "t/a" }) {
			t.Errorf("no finding has the topic: %+v", s.findings)
		}
		logNumbers(d.session(office), "$share/audit/t/#", busyWorker)
		d.wantEmpty()
	})(t)
}

// An event that an offline router keeps for the subscriptions that it does not know yet is found too.
func TestFind_IsolatedRouter(t *testing.T) {
	onIsolatedShops(t, false, func(isolatedShop) {}, func(s isolatedShop) {
		(&depot{filterNet: s.filterNet, Router: s.shop}).send(jobs{to: "t/a", count: 2, edit: numberedID})
		searchAt(s.t, s.shop, "id-1").want("shop t/a: waiting behind 1 message").wantStates("shop:searched,cut-off")
		s.reconnect()
	})
}

// A receiver that has stopped reading has messages in each stage before it.
func TestFind_SlowReceiver(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions())
		slow, begin := d.Dial(), amqptest.Begin()
		begin.IncomingWindow = 0
		slow.Handshake(amqptest.Open("slow"))
		slow.BeginSession(0, begin)
		slow.Attach(amqptest.Receiving("slow", 0, "plain"))
		slow.Write(amqptest.Flow(0, 0, 3))
		shortly()
		d.send(jobs{to: "plain", count: 100, size: 30_000, edit: numberedID})
		stages := make(map[string]bool)
		for _, n := range []int{0, 3, 4, 10, 20, 30, 40, 50} {
			for _, f := range d.find(fmt.Sprint("id-", n)).findings {
				stages[string(f.State)] = true
			}
		}
		if got := fmt.Sprint(slices.Sorted(maps.Keys(stages))); got != "[arriving sending waiting]" {
			t.Errorf("the stages are %s", got)
		}
		slow.WantAnything()
	})(t)
}

func TestFind_MessageThatIsStillArriving(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions())
		logNumbers(d.client(), "plain", busyWorker)
		message := jobs{to: "plain", size: 100_000, edit: numberedID}.encode(7)
		out := d.client().MustSender("plain", rawclient.SenderOptions{})
		d.check(out.WaitCredit(1))
		d.check(out.Begin(message[:10_000]))
		shortly()
		d.find("id-7").want(d.ID + " plain: arriving from its sender")
		d.check(out.SendAbort())
	})(t)
}

// The router does not keep a streamed message, so it cannot say whether that is the wanted one.
func TestFind_UnidentifiedMessages(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions())
		logNumbers(d.client(), "plain", holdingWorker)
		shortly()
		d.send(jobs{to: "plain", count: 2, size: 40 << 20, edit: numberedID})
		wait(1)
		d.find("other").want(d.ID + " plain: 2 messages in transit could not be examined")
	})(t)
}

func TestFind_NamesTheRoutersThatDidNotAnswer(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := tapMesh(t, sameOptions(bubble.Options{}))
		m.Join("A", "C", 1) // a ring, in which routers are asked twice
		a := m.Router("A")
		lost, stopped := m.AddEdge(bubble.Options{}, "lost").Join(m.Router("B")), m.AddEdge(bubble.Options{}, "stopped")
		stopped.Join(a)
		m.Settle()
		const others = "A:searched B:searched C:searched U:searched "
		for _, at := range []string{"A", "V"} {
			searchAt(t, m.Router(at), "x").wantStates(others + "V:searched lost:searched stopped:searched")
		}
		lost.Cut()
		stopped.Stop()
		stopped.Ended()
		m.Freeze("V")
		searchAt(t, m.Router("U"), "x").wantStates(others + "V:unreachable lost:unreachable stopped:unreachable")
		searchAt(t, m.Router("lost"), "x").wantStates("lost:searched,cut-off")
	})(t)
}

func TestFind_OlderNeighbours(t *testing.T) {
	bubbles(func(t *testing.T) {
		a := bubble.NewMesh(t, bubble.Options{}, "A").Router("A")
		previous := asSluice(amqptest.Open("previous"))
		previous.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: wire.PropProtocol, Value: uint32(1)}})
		var peers []*amqptest.Peer
		for _, open := range []*frames.Open{previous, amqptest.Open("other-product")} {
			p := a.DialEdge()
			p.Handshake(open)
			p.BeginSession(0, amqptest.Begin())
			peers = append(peers, p)
		}
		searchAt(t, a, "x").wantStates("A:searched other-product:unsupported previous:unsupported")
		for _, p := range peers {
			p.WantAnything()
		}
	})(t)
}

// The user's own router filters the findings of routers without a policy, and each other router filters its own.
func TestFind_Permission(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := tapMesh(t, func(id string) bubble.Options {
			return bubble.Options{
				Addresses: []config.Address{{Pattern: "q.*", WorkQueue: true, AcceptWhen: "queued"}},
				Vhosts:    map[string][]config.Vhost{"B": tapPolicy(true, "q.open"), "C": tapPolicy(false, "*")}[id],
			}
		})
		for _, at := range []string{"A", "B", "C"} {
			d := &depot{filterNet: &filterNet{Mesh: m, t: t}, Router: m.Router(at)}
			d.send(jobs{to: "q.open", count: 1, edit: numberedID})
			d.send(jobs{to: "q.secret", count: 1, edit: numberedID})
		}
		const first = ": waiting, first in line"
		searchAt(t, m.Router("B"), "id-0").want("A q.open"+first, "B q.open"+first).wantStates("A:searched B:searched C:refused U:searched V:searched")
		searchAt(t, m.Router("A"), "id-0").want("A q.open"+first, "A q.secret"+first, "B q.open"+first)
		searchAt(t, m.Router("V"), "id-0").want().wantStates("C:refused V:searched")
		for peer, want := range map[*amqptest.Peer]string{
			m.Router("C").Connect("find"):                       "allowTap",
			m.Router("A").DialFrom("192.0.2.1").Connect("find"): "only those who may change the router",
		} {
			if s := searchFrom(t, peer, "id-0"); !strings.Contains(s.ended, want) || len(s.findings)+len(s.states) > 0 {
				t.Errorf("the search has ended with %q after %v, want %q", s.ended, s.findings, want)
			}
		}
	})(t)
}

// The clients of A and the edge router U are in tenants. An operator at B sees the full names.
func TestFind_Tenants(t *testing.T) {
	bubbles(func(t *testing.T) {
		vhosts := tapPolicy(true, "*")
		for _, name := range []string{"acme", "other"} {
			vhosts = append(vhosts, tapPolicy(true, "*")...)
			vhosts[len(vhosts)-1].Hostname = name
		}
		queues := []config.Address{{Pattern: "#/q", WorkQueue: true, AcceptWhen: "queued"}}
		m := bubble.NewMesh(t, bubble.Options{})
		a := m.Add(bubble.Options{Addresses: queues, Vhosts: vhosts, Listener: config.Listener{MultiTenant: true}, Configure: func(c *config.Config) {
			for i := range c.Listeners {
				if l := &c.Listeners[i]; l.Role == config.RoleEdge {
					l.MultiTenant, l.PolicyVhost = true, "acme"
				}
			}
		}}, "A")
		b := m.Add(bubble.Options{Addresses: queues, Vhosts: vhosts}, "B")
		m.Line()
		u := m.AddEdge(bubble.Options{Addresses: queues}, "U")
		u.Join(a)
		m.Settle()
		net := &filterNet{Mesh: m, t: t}
		(&depot{filterNet: net, Router: a}).send(jobs{to: "q", tenant: "other", count: 1, edit: numberedID})
		(&depot{filterNet: net, Router: u}).send(jobs{to: "q", count: 1, edit: numberedID})

		searchAt(t, b, "id-0").want("A other/q: waiting, first in line", "U acme/q: waiting, first in line")
		searchAt(t, u, "id-0").want("U q: waiting, first in line").wantStates("A:refused U:searched")
		p, open := a.Dial(), amqptest.Open("find")
		open.Hostname = "acme"
		p.Handshake(open)
		p.BeginSession(0, amqptest.Begin())
		if s := searchFrom(t, p, "id-0"); !strings.Contains(s.ended, "not available to a tenant") || len(s.findings) > 0 {
			t.Errorf("the tenant's search has ended with %q after %v", s.ended, s.findings)
		}
	})(t)
}
