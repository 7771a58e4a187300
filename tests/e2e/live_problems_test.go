package e2e

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/tlsprofile"
	"sluice/tests/harness/bubble"
)

// wantLiveWaits lets a scenario go on for 21 s, and checks the problems and what each link waits for. It reads the problems
// first, because listing the links makes the router keep a record of each.
func wantLiveWaits(t *testing.T, start waitScenario, want string) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := start(t)
		r.Inside().StuckAfter(10 * time.Second)
		wait(21)
		p.problems(r.Inside())
		p.clientLinks(r, "Container In Stuck WaitReason WaitsFor WaitsForPeer WaitsForAddress StreamWaitsFor")
		p.add("router", r.Inside().Snapshot(), "Stuck LinksStuck AddressesFull")
		p.want(want)
	})
}

func TestLive_WaitsForCredit(t *testing.T) {
	wantLiveWaits(t, creditUsedUp("q", "q", 0), `
		problem {Kind=stuck-receiver Peers=[in] Text=in (pipe) gives no credit, so messages from "q" have to wait for it}
		link {Container=in WaitReason=no-credit WaitsFor=credit WaitsForPeer=[in] WaitsForAddress=M0q}
		link {In=true Container=out Stuck=4 WaitReason=link-capacity WaitsFor=credit WaitsForPeer=[in] WaitsForAddress=M0q}
		router {LinksStuck=1}`)
}

func TestLive_WaitsForOutcomes(t *testing.T) {
	wantLiveWaits(t, creditUsedUp("q", "q", 10), `
		problem {Kind=stuck-receiver Peers=[in] Text=in (pipe) has 4 messages from "q" and does not settle them}
		problem {Kind=unsettled-limit Peers=[out] Text=out gets no credit for "q" at router router, because receivers have not settled 4 of its messages, which is the limit of a link}
		link {Container=in Stuck=4 WaitsFor=outcome WaitsForPeer=[in] WaitsForAddress=M0q}
		link {In=true Container=out Stuck=4 WaitReason=unsettled-limit WaitsFor=outcome WaitsForPeer=[in] WaitsForAddress=M0q}
		router {Stuck=4 LinksStuck=1}`)
}

func TestLive_WaitsForAFullAddress(t *testing.T) {
	wantLiveWaits(t, creditUsedUp("full", "full", 0), `
		problem {Kind=full-address Peers=[out] Text=address "full" is full: 4 messages wait at router router, and senders get no credit Waiting=4}
		problem {Kind=stuck-receiver Peers=[in] Text=in (pipe) gives no credit, so messages from "full" have to wait for it}
		link {Container=in WaitReason=no-credit WaitsFor=credit WaitsForPeer=[in] WaitsForAddress=M0full}
		link {In=true Container=out Stuck=4 WaitReason=address-full WaitsFor=credit WaitsForPeer=[in] WaitsForAddress=M0full}
		router {AddressesFull=1 LinksStuck=1}`)
}

func TestLive_WaitsForAReceiver(t *testing.T) {
	wantLiveWaits(t, func(t *testing.T) *bubble.Router {
		r := bubble.New(t, bubble.Options{})
		r.Receiver("worker", "orders.new", 1)
		r.Connect("out").Attach(peer.Sending("out", 0, "ordres.new"))
		return r
	}, `
		problem {Kind=no-receivers Peers=[out] Text=nobody receives from "ordres.new", and 1 sender waits at router router}
		link {Container=worker}
		link {In=true Container=out WaitReason=no-receiver WaitsFor=receiver WaitsForAddress=M0ordres.new}
		router {}`)
}

func TestLive_WaitsForAnotherRouter(t *testing.T) {
	wantLiveWaits(t, func(t *testing.T) *bubble.Router {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		m.Router("B").Receiver("in", "q", 10)
		sendSized(publishOn(m.Router("A").Connect("out"), "q").Peer, 2, 10)
		return m.Router("A")
	}, `
		link {In=true Container=out Stuck=2 WaitsFor=router WaitsForPeer=[router B] WaitsForAddress=M0q}
		router {LinksStuck=1}`)
}

func TestLive_WaitsForTheRestOfAMessage(t *testing.T) {
	bubble.StreamAll(t)
	wantLiveWaits(t, func(t *testing.T) *bubble.Router {
		r := bubble.New(t, bubble.Options{PipeBytes: 1 << 20})
		r.Receiver("in", "q", 10)
		large(r.Sender("camera", "q"))
		return r
	}, `
		problem {Kind=waiting-stream Peers=[camera] Text=a large message from camera to "q" waits at router router for camera to send the rest}
		link {Container=in StreamWaitsFor=sender}
		link {In=true Container=camera WaitsFor=stream WaitsForPeer=[camera] WaitsForAddress=M0q StreamWaitsFor=sender}
		router {}`)
}

func TestLive_StreamWaitsForItsReceiver(t *testing.T) {
	bubble.StreamAll(t)
	wantLiveWaits(t, func(t *testing.T) *bubble.Router {
		r := bubble.New(t, bubble.Options{PipeBytes: 16 << 10})
		r.Receiver("deaf", "q", 10)
		large(r.Sender("camera", "q"))
		return r
	}, `
		problem {Kind=stuck-receiver Peers=[deaf] Text=deaf (pipe) does not read its messages from "q"}
		problem {Kind=waiting-stream Peers=[deaf] Text=a large message from camera to "q" waits at router router for deaf to read more}
		link {Container=deaf WaitReason=socket WaitsFor=socket WaitsForPeer=[deaf] WaitsForAddress=M0q}
		link {In=true Container=camera WaitReason=outgoing-bytes WaitsFor=receivers WaitsForPeer=[deaf] WaitsForAddress=M0q StreamWaitsFor=slow-receiver}
		router {LinksStuck=1}`)
}

// Each receiver finishes one message a second, and has many more waiting.
func TestLive_SlowReceivers(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "t", Distribution: config.Topic}}})
		r.Inside().StuckAfter(10 * time.Second)
		slow := []*peer.Peer{r.Receiver("worker", "q", 1), r.Receiver("subscriber", "t/#", 1)}
		r.Receiver("bystander", "t/other", 1)
		sendSized(r.Sender("producer", "q"), 20, 10)
		trickle := r.Sender("producer", "q") // the backlog of a queue is a problem only if it does not shrink
		sendSized(publishOn(r.Connect("publisher"), "t/a").Peer, 40, 10)
		for i := range uint32(20) {
			trickle.Write(peer.With(peer.Transfer(0, i), peer.Text("m")))
			for _, in := range slow {
				in.Write(peer.Accept(i), peer.Flow(0, i+1, 1))
			}
			if wait(1); i == 5 {
				wantProblems(t, "a short backlog is normal", r)
			}
		}
		p.add("problem", r.Inside().Problems(), "Kind Peers Since Text")
		p.clientLinks(r, "Container WaitsForPeer")
		p.want(`
			problem {Kind=slow-subscriber Peers=[subscriber] Since=@2s Text=subscriber (pipe) at router router takes 1 message a second from "t/#" and is 20 messages behind, so it sets the pace for publishers and any other subscribers}
			problem {Kind=slow-subscriber Peers=[worker] Since=@1s Text=worker (pipe) at router router takes 1 message a second from "q" and is 20 messages behind}
			link {Container=bystander}
			link {Container=producer WaitsForPeer=[worker]}
			link {Container=producer}
			link {Container=publisher WaitsForPeer=[subscriber]}
			link {Container=subscriber WaitsForPeer=[subscriber]}
			link {Container=worker WaitsForPeer=[worker]}`)
	})
}

// A worker rejects every second message.
func TestLive_FailingMessages(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{})
		in, out := r.Receiver("worker", "q", 1000), &topicSender{Peer: r.Sender("producer", "q")}
		for range 32 {
			out.send(false, addressedTo("q", "q")...)
			in.Write(peer.Accept(out.sent-2), peer.Settle(out.sent-1, messaging.Rejected(amqp.Errorf(amqp.CondDecodeError, "bad order"))))
			wait(1)
		}
		p.add("problem", r.Inside().Problems(), "Kind Peers Since Text Connection")
		in.Drop()
		out.Drop()
		wait(70)
		p.note("a minute later")
		p.problems(r.Inside())
		p.want(`
			problem {Kind=failing-messages Peers=[worker] Since=@1s Text=a receiver has failed 31 of the last 62 deliveries from "q" at router router; worker (user anonymous) rejected the last one with amqp:decode-error: bad order Connection=1}
			a minute later`)
	})
}

func TestLive_MistakesOfClients(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{
			{Prefix: "sensors", Distribution: config.Topic}, {Prefix: "jobs", Distribution: config.Balanced},
		}})
		expecting := func(container, source string, capability amqp.Symbol) {
			a := peer.Receiving(container, 0, source)
			a.Source.Capabilities = []amqp.Symbol{capability}
			r.Connect(container).Attach(a)
		}
		expecting("wants-queue", "sensors/q", "queue")
		r.Receiver("wants-wildcard", "jobs/#", 1)
		r.Receiver("dashboard", "sensors/kitchen/#", 10)
		publishOn(r.Connect("misspelt"), "sensors/kitchne/heat").send(true, addressedTo("sensors/kitchne/heat")...)
		publishOn(r.Connect("correct"), "sensors/kitchen/heat").send(true, addressedTo("sensors/kitchen/heat")...)
		wait(40)
		p.problems(r.Inside())
		r.Receiver("everything", "sensors/#", 10)
		wait(1)
		wantNoProblem(t, r, "unmatched-topic")
		p.want(`
			problem {Kind=unmatched-topic Peers=[misspelt] Text=misspelt sends to "sensors/kitchne/heat" at router router, which matches no subscription, so its messages are discarded; "sensors/kitchen/#" has a subscriber and differs by one letter}
			problem {Kind=wrong-distribution Peers=[wants-queue] Text=wants-queue expects a queue at "sensors/q", but the address has another distribution at router router}
			problem {Kind=wrong-distribution Peers=[wants-wildcard] Text=wants-wildcard expects a wildcard subscription at "jobs/#", but the address has another distribution at router router}`)
	})
}

func TestLive_LostRouters(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m, toC, toE := liveMesh(t, bubble.Options{})
		a, e := m.Router("A").Inside(), m.Router("E")
		lost := func(when string) {
			p.note(when)
			p.add("problem", a.Problems(), "Kind Name")
		}
		e.Receiver("in", "q", 1)
		m.Soon()
		toC.Cut()
		toE.Cut()
		wait(10)
		lost("both are cut off")
		toE = e.Join(m.Router("A"))
		m.Settle()
		lost("the edge router is back")
		toE.Cut()
		wait(1)
		p.note("forget X, E, E:", a.Forget("X"), a.Forget("E"), a.Forget("E"))
		lost("the edge router is forgotten")
		p.note("forget C:", a.Forget("C"))
		wait(1)
		lost("both are forgotten")
		p.want(`
			both are cut off
			problem {Kind=lost-router Name=C}
			problem {Kind=lost-router Name=E}
			the edge router is back
			problem {Kind=lost-router Name=C}
			forget X, E, E: false true false
			the edge router is forgotten
			problem {Kind=lost-router Name=C}
			forget C: true
			both are forgotten`)
	})
}

func TestLive_FlappingBroker(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{})
		for range 6 {
			broken, polite, client := r.Broker("broken"), r.Broker("polite"), r.Connect("client")
			wait(1)
			broken.Drop()
			polite.Goodbye()
			client.Drop()
			wait(1)
		}
		p.problems(r.Inside())
		p.want(`
			problem {Kind=flapping-connection Peers=[broken] Text=the connection between router router and broker broken broke or stalled 6 times in the last five minutes (last: the peer closed the socket without closing the AMQP connection), which delays, releases or loses messages in flight}`)
	})
}

// The test gives a second State the router's parts, but its own sources for the facts that come from files and enrolment.
func TestLive_ProblemsOfTheRouterItself(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m, _, _ := liveMesh(t, bubble.Options{LogLevels: logging.AtLeast(logging.Warning)})
		r := m.Router("A")
		o, revoked, expires := r.Inside().Options, "", time.Now().UTC().Add(time.Hour)
		o.Sites = func() []string { return []string{"A", "C", "E", "absent"} }
		o.Revoked = func(site string) bool { return site == revoked }
		o.Expiries = func() []tlsprofile.Expiry {
			return []tlsprofile.Expiry{{Profile: "tls", Part: "crl", What: "the CRL", End: expires}}
		}
		o.Documents = func() (enroll.DocumentStatus, []enroll.LaggingSite) { return enroll.DocumentStatus{Version: 7}, nil }
		o.UnconfinedTenants = func() *config.Problem { return &config.Problem{} }
		st := live.New(o)
		st.Problems()
		st.Reloaded(errors.New("first mistake"))
		time.Sleep(2 * time.Second)
		st.Reloaded(errors.New("second mistake"))
		st.Refused("alice", "10.0.0.1:1000", "wrong password")
		st.Denied("bob", "10.0.0.2:1000", "no group")
		st.Unanswered("10.0.0.3:1000", "no common mechanism")
		p.add("refusal", st.Refusals(), "- Since Last")
		st.Taken("alice", "10.0.0.1:2000")
		for range 2 {
			wait(31)
			st.Watch(time.Now())
		}
		p.add("problem", st.Problems(), "Kind Name Since")
		p.note("configuration", st.Snapshot().MeshConfigVersion, "logins refused", st.Snapshot().RefusalsByKind["login"])
		p.logged(r, "notAfter")
		st.Reloaded(nil)
		revoked = "A"
		p.add("when reloaded and revoked", st.Problems(), "Kind Name")
		p.want(`
			refusal {Kind=login Host=10.0.0.3 Rule=saslMechanisms AtLogin=true Reason=no common mechanism Count=1}
			refusal {Kind=login User=alice Host=10.0.0.1 Rule=authentication AtLogin=true Reason=wrong password Count=1}
			refusal {Kind=login User=bob Host=10.0.0.2 Rule=policy AtLogin=true Reason=no group Count=1}
			problem {Kind=certificate Name=tls Since=@2.5s}
			problem {Kind=failed-reload Name=A Since=@2.5s}
			problem {Kind=refused-login Name=bob Since=@4.5s}
			problem {Kind=unconfined-tenant Name=A Since=@2.5s}
			problem {Kind=unreachable-site Name=absent Since=@2.5s}
			configuration 7 logins refused 3
			log warning the CRL of sslProfile "tls" at router A expires within an hour, on 1 January 2000 01:00 UTC.  sslProfile=tls notAfter=2000-01-01T01:00:02Z
			when reloaded and revoked {Kind=certificate Name=tls}
			when reloaded and revoked {Kind=refused-login Name=bob}
			when reloaded and revoked {Kind=unconfined-tenant Name=A}`)
	})
}

func TestLive_Joining(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m := bubble.NewMesh(t, bubble.Options{}, "A")
		e := m.AddEdge(bubble.Options{}, "E")
		p.note("alone:", e.Inside().CheckRollout(""))
		cable := e.Join(m.Router("A"))
		m.Settle()
		p.note("by a connector to another router:", e.Inside().CheckRollout("cable0"))
		p.note("by an unknown connector:", e.Inside().CheckRollout("other"))
		p.note("connected:", e.Inside().CheckRollout(""))
		cable.Cut()
		p.note("cut off later:", e.Inside().Joining())
		p.want(`
			alone: the edge router has no connection to an interior router
			by a connector to another router: the router has not reached its own listener; see "sluice stat connectors"
			by an unknown connector: the query parameter self does not name a connector
			connected:
			cut off later:`)
	})
}

// A sender fills the memory with messages for a receiver without credit.
func TestLive_ShortageNamesItsCause(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames, PipeBytes: 16 << 20})
		st := r.Inside()
		r.Receiver("hung", "q", 0)
		r.Receiver("nearly-idle", "other", 0)
		sendSized(r.Sender("modest", "other"), 1, 10)
		out := r.Sender("flood", "q")
		p.note("before:", st.Shortage(), len(st.Surplus()), len(st.Blockers()))
		relieve := shortOfMemory(r)
		holder := r.Incoming(1).Conn().Holder()
		sendSizedWhile(out, 100_000, func(sent uint32) bool { return sent < 100 && holder.Room() >= 0 })
		p.add("surplus before a receiver has stalled", st.Surplus(), "ID")
		wait(6)
		p.add("router", st.Overview(), "Shortage MemoryWaits")
		if text := st.PublicShortage(); text == "" || strings.Contains(text, "flood") {
			t.Errorf("probes read %q", text)
		}
		p.add("problem", st.Problems(), "Kind Peers")
		for _, id := range st.Connections() {
			c, _ := st.Connection(id)
			p.note(c.Container, "throttled:", c.Throttled, "stalled:", c.StalledBytes > 100_000)
		}
		r.Memory().SetLimit(16 << 20) // so that the waiting messages are a large part of it
		surplus := st.Surplus()
		p.add("surplus", surplus, "ID")
		st.ClosingForMemory(append(surplus, st.Find(4), st.Find(4)))
		p.add("refusal", st.Refusals(), "Kind User Rule Reason Count")
		relieve()
		synctest.Wait()
		p.note("afterwards:", st.Shortage())
		for i, line := range p.lines {
			p.lines[i] = regexp.MustCompile(`(0\.[1-9]|[1-9]\.\d) MiB`).ReplaceAllString(line, "some MiB")
		}
		p.want(`
			before:  0 0
			surplus before a receiver has stalled {ID=4}
			router {MemoryWaits=1 Shortage=the router is short of memory, so it is throttling 1 connection. Most memory is used by flood (some MiB, with messages to "q", for the slow receiver hung (connection 1))}
			problem {Kind=short-memory Peers=[flood]}
			hung throttled: false stalled: true
			nearly-idle throttled: false stalled: false
			modest throttled: false stalled: false
			flood throttled: true stalled: false
			surplus {ID=1}
			refusal {Kind=connection User=flood Rule=closed for memory Reason=it used some MiB Count=1}
			refusal {Kind=connection User=hung Rule=closed for memory Reason=some MiB waited for its stalled receivers Count=1}
			afterwards:`)
	})
}

// One of two workers releases every message. Releases are no failure of the address while others succeed.
func TestLive_OneFailingReceiver(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{})
		healthy, broken := r.Receiver("healthy", "q", 1000), r.Receiver("broken", "q", 1000)
		out := &topicSender{Peer: r.Sender("producer", "q")}
		for range 32 {
			out.send(false, addressedTo("q", "q")...)
			settleArrivedAs(healthy, messaging.Accepted)
			settleArrivedAs(broken, messaging.Released)
			wait(1)
		}
		p.problems(r.Inside())
		p.want(`
			problem {Kind=failing-messages Peers=[broken] Text=a receiver has failed 31 of the last 31 deliveries from "q" at router router; broken (user anonymous) released the last one}`)
	})
}

func TestLive_JobsWithoutAWorker(t *testing.T) {
	wantLiveWaits(t, func(t *testing.T) *bubble.Router {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "q", WorkQueue: true}}})
		worker := r.Receiver("worker", "q", 0)
		sendSized(r.Sender("out", "q"), 2, 10)
		worker.Goodbye()
		return r
	}, `
		problem {Kind=no-receivers Peers=[out] Text=nobody receives from "q", and 1 sender and 2 messages wait at router router Waiting=2}
		link {In=true Container=out Stuck=2 WaitReason=no-receiver WaitsFor=receiver WaitsForAddress=M0q}
		router {}`)
}

// The subscriber is skipped after the patience of the address, so that the publisher can go on.
func TestLive_SkippedSubscriber(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast, MulticastPatience: 2 * time.Second}}})
		r.Receiver("hung", "all", 0)
		r.Receiver("fast", "all", 10)
		out := &topicSender{Peer: r.Sender("out", "all")}
		for range 3 {
			out.send(true, addressedTo("all")...)
			wait(5)
		}
		p.problems(r.Inside())
		p.clientLinks(r, "Container Deliveries Missed")
		p.addresses(r, "M0all")
		p.add("router", r.Inside().Overview(), "Ingress Egress DroppedSlow")
		p.want(`
			problem {Kind=stuck-receiver Peers=[hung] Text=hung (pipe) is too slow for "all", so it is skipped and has missed 3 messages}
			link {Container=fast Deliveries=3}
			link {Container=hung Missed=3}
			link {Container=out Deliveries=3}
			address {Key=M0all Distribution=multicast Subscribers=2 Senders=1 Ingress=3 Egress=3 Gate=open DroppedSlow=3}
			router {Ingress=3 Egress=3 DroppedSlow=3}`)
	})
}
