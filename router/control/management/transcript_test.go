package management

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"flag"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/control/oauth"
	"sluice/router/control/policy"
	"sluice/router/control/tlsprofile"
	"sluice/router/forward/traffic"
)

// A transcript records requests to a desk and their answers.
type transcript struct {
	t     *testing.T
	desk  *Desk
	lines []string
}

// transcribe runs a script in fake time, and compares its transcript with a file in testdata.
func transcribe(t *testing.T, file string, script func(x *transcript, f *reporting)) {
	synctest.Test(t, func(t *testing.T) {
		f := &reporting{fake: newFake(t)}
		x := &transcript{t: t, desk: NewDesk(f)}
		script(x, f)
		path, got := filepath.Join("testdata", file), strings.Join(x.lines, "\n")+"\n"
		if flag.Lookup("update").Value.String() == "true" { // package guidetest declares the flag
			if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(want) != got {
			t.Errorf("%s differs; -update writes it (-want +got):\n%s", path, cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")))
		}
	})
}

// record makes a request, and records the members of the answer that are not null: all of them, or only the named ones.
func (x *transcript) record(request string, body any, only ...string) {
	status, text, answer := ask(x.t, x.desk, properties("operation="+request), body)
	if members, ok := answer.(encoding.Map); ok {
		answer = slices.DeleteFunc(members, func(e encoding.MapEntry) bool {
			return e.Value == nil || only != nil && !slices.Contains(only, e.Key.(string))
		})
	}
	if body != nil {
		request += " " + show(body)
	}
	if status < statusBadRequest {
		text = show(answer)
	}
	x.lines = append(x.lines, fmt.Sprintf("%s\n\t%d %s", request, status, text))
}

func (x *transcript) do(request string, body ...any) {
	if body == nil {
		x.record(request, nil)
	} else {
		x.record(request, m(body...))
	}
}

// create records the name and identity of a new entity, and the attributes that the request has given.
func (x *transcript) create(typ string, body ...any) {
	only := []string{"name", "identity"}
	for _, e := range m(body...) {
		only = append(only, e.Key.(string))
	}
	x.record("CREATE, type="+typ, m(body...), only...)
}

func (x *transcript) find(typ, by string) {
	x.record("READ, type="+typ+", "+by, nil, "name", "identity")
}

func (x *transcript) query(typ string, names ...any) {
	x.record("QUERY, entityType="+typ, columns(names...), "results")
}

// reporting is a fake that has something to report, and records the steps of REATTACH.
type reporting struct {
	*fake
	traffic  []traffic.Address
	problems []measure.Problem
	changes  []string
	steps    []string // of REATTACH
	reloaded *ReloadResult
}

var testCertificate = &x509.Certificate{
	Raw: []byte("abc"), Subject: pkix.Name{CommonName: "A"}, Issuer: pkix.Name{CommonName: "CA"},
	DNSNames: []string{"a.example"}, IPAddresses: []net.IP{{10, 0, 0, 1}}, NotBefore: time.Unix(100, 0), NotAfter: time.Unix(200, 0),
}

func (*reporting) LoadedCertificates() []tlsprofile.Loaded {
	return []tlsprofile.Loaded{{Certificate: testCertificate, Profile: "tls", File: "a.pem", Usage: "chain", Index: 1}}
}

func (*reporting) Refusals() []measure.Refusal {
	return []measure.Refusal{{
		Kind: "link", User: "bob", Host: "10.0.0.1", Container: "app", Vhost: "v", Address: "q", Rule: "sources", Reason: "not allowed",
		Count: 3, Since: time.Unix(100, 0), Last: time.Unix(200, 0),
	}, {Kind: "link", Rule: "sources", Others: true}}
}

func (*reporting) FindSubscriptions(func(*measure.Subscription) bool) []measure.Subscription {
	return []measure.Subscription{{
		ID: "1", Kind: "shared", Key: "M0k", Address: "t/*", Share: "pool", Filter: "a = 1", NoLocal: true, Container: "app",
		Connection: 5, Receivers: 1, Waiting: 2, Matched: 3, Unmatched: 4, Lost: 6,
		Lifetime: measure.Durable, Absent: true, Holds: true, AbsentFor: 7 * time.Second, EndsIn: 8 * time.Second,
	}, {ID: "2", SummaryWithheld: true}}
}

func testBalance() links.BalanceCounts {
	return links.BalanceCounts{FailedAttempts: 9, Messages: links.MessageCounts{Received: 100, LostCopies: 2, Ended: [links.Fates]uint64{
		links.FateAccepted: 1, links.FateRejected: 2, links.FateReleased: 3, links.FateModified: 4,
		links.FatePresettled: 5, links.FateExpired: 6, links.FateDiscarded: 7, links.FateDropped: 8,
	}}}
}

var testOutcomes = measure.Outcomes{Accepted: 21, Rejected: 22, Released: 23, Modified: 24, Presettled: 25, DroppedPresettled: 26, Delayed: 27, VeryDelayed: 28}

func (*reporting) Overview() measure.Snapshot {
	return measure.Snapshot{
		Version: "1.2", Started: time.Now().Add(-time.Minute), SessionBytes: 31, ContentBytes: 32, OutgoingBytes: 33, ChunkBytes: 34,
		MemoryLimit: 35, MeshConfigVersion: 36, Shortage: "short", Totals: &measure.Totals{
			Connections: 1, Links: 2, Addresses: 3, Routers: 4, LinkRoutes: 5, AutoLinks: 6, ToFallback: 7, Stuck: 8, Blocked: 9,
			Ingress: 10, Egress: 11, Transit: 12, ContainerIn: 13, ContainerOut: 14, Outcomes: testOutcomes,
		},
	}
}

func (r *reporting) FindTraffic(f NameFilter) ([]traffic.Address, links.BalanceCounts) {
	return filterTraffic(r.traffic, f), testBalance()
}

func (*reporting) SectionDigests() map[string]string {
	return map[string]string{"listener extra": "d1"}
}
func (r *reporting) Problems() []measure.Problem { return r.problems }
func (r *reporting) Changes() []string           { return r.changes }
func (r *reporting) LinkRoutes() []LinkRoute     { return slices.Clone(r.linkRoutes) }

func (r *reporting) ReloadFiles(bool) *ReloadResult { return r.reloaded }

func (r *reporting) step(name string, addresses []string) error {
	r.steps = append(r.steps, fmt.Sprint(name, addresses))
	return r.refuse
}

func (r *reporting) PendingAddresses(names []string) (pending, exchanges []string, err error) {
	return []string{"a"}, []string{"x"}, r.step("list", names)
}
func (r *reporting) StopAddresses(names []string) ([]int64, bool, error) {
	return []int64{0, 3}, true, r.step("stop", names)
}
func (r *reporting) CountJobs([]string) int64             { return 7 }
func (r *reporting) SwitchAddresses(names []string) error { return r.step("switch", names) }
func (r *reporting) ResumeAddresses(names []string) error { return r.step("resume", names) }

// Every counter has another value, so that the transcript shows which attribute reports it.
func TestTranscriptOfLiveState(t *testing.T) {
	transcribe(t, "state.txt", func(x *transcript, f *reporting) {
		ago := func(seconds time.Duration) time.Time { return time.Now().Add(-seconds * time.Second) }
		f.addresses["M0q"] = Address{
			Key: "M0q", Distribution: "balanced", Priority: 1, InProcess: 2, Subscribers: 3, Remotes: 4, Containers: 5, RemoteRouters: []string{"B"},
			Senders: 6, Ingress: 7, Egress: 8, Transit: 9, ToContainer: 10, FromContainer: 11, Waiting: 12, WaitingBytes: 13, RetainedBytes: 14,
			Gate: "full", DroppedNoDestination: 15, DroppedExpired: 16, DroppedSlow: 17, Redelivered: 18, FullTimes: 19, Unmatched: 20,
			Granted: 21, Guests: 22, GivenBack: 23, TakenBack: 24, ToFallback: 25, WaitReason: "no-receiver",
		}
		x.do("READ, type=router.address, name=M0q")

		f.connections[6] = Connection{
			ID: 6, Host: "[::1]:99", Container: "mq", Role: config.RoleRouteContainer, Closing: true, Traced: true, User: "bob", Tenant: "acme/",
			TLS: true, TLSProto: "TLSv1.3", TLSCipher: "AES", PeerCertificate: testCertificate, Started: ago(1), Links: 2, Transactions: 3,
			MemoryBytes: 4, StalledBytes: 5, Throttled: true, FramesIn: 7, FramesOut: 8, BytesIn: 9, BytesOut: 10, Blocked: true,
			Flow:       measure.Flow{RTT: 11 * time.Microsecond, ReceiveWindow: 12, Bottleneck: "window", RateIn: 13, RateOut: 14},
			Properties: encoding.Map{{Key: int32(1), Value: "no name"}, {Key: amqp.Symbol("product"), Value: amqp.Symbol("mq")}},
		}
		f.connections[7] = Connection{ID: 7, Role: config.RoleNormal, TransactionBytes: 15}
		x.do("READ, type=connection, identity=6")
		x.query("connection", "identity", "openTransactions", "transactionBytes", "peerSubject", "peerNotAfter", "rttMicroseconds", "bytesInPerSecond")
		x.record("UPDATE, type=connection, identity=6", m("adminStatus", "enabled"), "enableProtocolTrace")
		x.record("UPDATE, type=connection, identity=6", m("enableProtocolTrace", false), "enableProtocolTrace")
		x.do("UPDATE, type=connection, identity=99", "adminStatus", "enabled")
		x.do("UPDATE, type=connection, identity=99", "host", "elsewhere")

		f.links[11] = Link{
			ID: 11, Connection: 6, Name: "out", Type: "endpoint", Key: "M0q", TrafficAddress: "q", Container: "mq", Peer: 10, Priority: 1, Capacity: 2,
			Credit: 3, Window: 4, Counted: true, Outcomes: testOutcomes, Deliveries: 5, TransferredBytes: 7, Missed: 8, Undelivered: 9, Unsettled: 12,
			Stuck: 13, Rate: 14, NoCredit: 15 * time.Second, IncomingBytes: 16, MessageBytes: 17, OutgoingBytes: 18, WaitReason: "reason",
			ReceiverRole: "role", WaitsFor: "credit", WaitsForPeer: []string{"a", "b"}, WaitsForAddress: "M0r", StreamWaitsFor: "sender",
			Waits: 19 * time.Second, Oldest: ago(20),
		}
		f.links[12] = Link{ID: 12, Type: "router-control", Priority: -1}
		x.do("READ, type=router.link, identity=11")
		x.query("router.link", "identity", "priority", "capacity", "waitsSeconds", "oldestUnsettledSeconds")
		x.do("UPDATE, type=router.link, identity=11", "adminStatus", "disabled")

		f.nodes = append(f.nodes, Node{ID: "C", NextHop: "B", Link: -1, Cost: 4, Index: 2, ValidOrigins: []string{"B"}})
		x.do("READ, type=router.node, name=router.node/C")
		x.do("READ, type=certificate, name=certificate/tls/chain/1")
		x.query("refusal", "identity", "others")
		x.do("READ, type=refusal, name=" + refusalIdentity(&f.Refusals()[0]))
		x.do("READ, type=subscription, identity=subscription/1")
		x.do("READ, type=subscription, identity=subscription/2")
		f.providers = []Provider{{Spec: oauth.Spec{Name: "idp"}}}
		x.query("oauthProvider", "identity")
		x.query("management", "identity")
		x.do("GET-LOGINS")

		f.traffic = []traffic.Address{{Name: "idle", Dynamic: true}, {
			Name: "q", Distribution: "balanced", Routed: true, Full: true, Senders: 11, Receivers: 12, BrokerSenders: 13, BrokerReceivers: 14,
			Waiting: 15, Unsettled: 16, StuckReceivers: 17, Balance: testBalance(),
			LastFailure: &links.Failure{Outcome: "rejected", Error: "invalid", User: "bob", Container: "app"},
		}}
		totals := m("attributeNames", []any{"identity", "dynamic", "lastFailure"}, "totals", true)
		x.record("QUERY, entityType=traffic", totals)
		f.traffic[1].Counts = traffic.Counts{FromClients: 21, ToClients: 22, FromBrokers: 23, ToBrokers: 24}
		x.record("QUERY, entityType=traffic", totals, "totals")
		x.do("READ, type=traffic, name=traffic/q")

		f.problems = []measure.Problem{{
			Kind: measure.StuckReceiver, Key: "C6", Type: "connection", Entity: "6", Name: "subject", Peers: []string{"mq"}, Since: time.Unix(100, 0),
			Text: "text", Advice: "advice", Command: "command", Heading: "heading", Critical: true, Cause: "cause", Explains: []string{"effect"},
			Address: "q", Connection: 6, Waiting: 2,
		}, {Kind: measure.LostRouter, Key: "B", Name: "B"}}
		x.do("READ, type=problem, name=stuck-receiver/C6")
		x.query("problem", "name", "connectionId")
		x.do("DELETE, type=problem, name=stuck-receiver/C6")
		x.do("DELETE, type=problem, name=lost-router/B")
		x.lines = append(x.lines, "forgotten: "+f.forgotten)

		x.record("READ, type=router, name=A", nil, "managed", "sectionDigests")
		f.changes = []string{"+ listener extra"}
		x.record("READ, type=router, name=A", nil, strings.Fields(`name version addrCount linkCount nodeCount linkRouteCount autoLinkCount
			connectionCount presettledDeliveries droppedPresettledDeliveries acceptedDeliveries rejectedDeliveries releasedDeliveries
			modifiedDeliveries deliveriesStuck deliveriesDelayed1Sec deliveriesDelayed10Sec deliveriesIngress deliveriesEgress deliveriesTransit
			deliveriesRedirectedToFallback deliveriesIngressRouteContainer deliveriesEgressRouteContainer linksBlocked uptimeSeconds incomingBytes
			messageBytes outgoingBytes bufferBytes memoryShortage managed effectiveMemoryLimit meshConfigVersion sectionDigests
			abortedDeliveries streamFallbacks`)...)

		for _, step := range []string{"list", "stop", "switch", "resume", "other"} {
			x.record("REATTACH, step="+step, []any{"b", "a", "b"})
		}
		f.refuse = errors.New("the router is stopping")
		x.record("REATTACH, step=switch", []any{})
		x.lines = append(x.lines, fmt.Sprint("steps: ", f.steps))

		f.refuse = nil
		x.do("RELOAD")
		warning := config.Problem{Pos: config.Position{File: "a.conf", Line: 2, Column: 3}, Warning: true, Text: "odd"}
		for _, f.reloaded = range []*ReloadResult{
			{Applied: []string{"+ listener a"}, Failed: []string{"listener b"}, Restart: []string{"router"}, Warnings: config.Problems{warning}},
			{Err: config.Problems{{Text: "wrong"}}},
			{Err: errors.New("the port is taken")},
		} {
			x.do("RELOAD")
		}
	})
}

func TestTranscriptOfRoutingEntities(t *testing.T) {
	transcribe(t, "routing.txt", func(x *transcript, f *reporting) {
		const address, autoLink, exchange = "router.config.address", "router.config.autoLink", "router.config.exchange"
		const binding, linkRoute, ownRoute = "router.config.binding", "router.config.linkRoute", "router.connection.linkRoute"
		x.create(address, "prefix", "/a/", "fallback", int32(1), "priority", int32(-1), "waypoint", int32(0), "distribution", int32(0), "pattern", nil)
		x.create(address, "prefix", true, "priority", " 3 ")
		x.create(address, "prefix", "b", "priority", int32(-2))
		x.create(address, "prefix", "b", "priority", 1.5)
		x.create(address, "prefix", "b", "distribution", int32(-1))
		x.create(address, "prefix", "b", "distribution", int32(99))
		x.create(address, "prefix", "b", "distribution", true)
		x.create(address, "prefix", "b", "ingressPhase", int32(-1))
		x.create(address, "prefix", "b", "fallback", true, "ingressPhase", int32(1))
		x.create(address, "prefix", "b", "fallback", true, "egressPhase", int32(1))
		x.create(address, "prefix", "b", "", "value")
		x.create(address, "prefix", "b", "zzzzzzzz", "value")
		x.create(address+", identity=9", "prefix", "b")
		x.find(address, "identity=99")
		x.find(address, "name=address/0") // the first address has a name of its own
		x.find(address, "name=mc, identity=2")

		x.create(autoLink, "name", "al", "address", "q", "direction", "in", "connection", "brk")
		x.create(autoLink, "name", "al", "address", "r", "direction", "in", "connection", "brk")
		x.create(autoLink, "address", "r", "direction", "out", "containerId", "mq", "externalAddress", "queue/r")
		x.create(autoLink, "address", "r", "direction", "out", "operStatus", "active")
		l := &f.autoLinks[1]
		l.Oper, l.LastError, l.Link, l.Failures, l.Retry = "failed", "no such queue", 10, 3, 1100*time.Millisecond
		x.do("READ, type=" + autoLink + ", name=autoLink/1")
		x.find(autoLink, "name=autoLink/0")
		x.do("DELETE, type=" + autoLink + ", name=al")
		x.query(autoLink, "name")

		x.create(exchange, "address", "topic")
		x.create(exchange, "name", "x", "address", "topic")
		x.create(exchange, "name", "x", "address", "other")
		x.create(exchange, "name", "y", "address", "topic")
		e := &f.exchanges[0]
		e.Bindings, e.Received, e.Forwarded, e.Diverted, e.Dropped = 1, 2, 3, 4, 5
		x.do("READ, type=" + exchange + ", name=x")
		x.create(binding, "name", "b", "exchangeName", "x", "bindingKey", "a.*", "nextHopAddress", "q")
		x.create(binding, "name", "b", "exchangeName", "x", "bindingKey", "b.*", "nextHopAddress", "q")
		x.create(binding, "exchangeName", "x", "bindingKey", "b.*", "nextHopAddress", "q")
		x.create(binding, "exchangeName", "missing", "bindingKey", "b.*", "nextHopAddress", "q")
		f.bindings[1].Matched = 7
		x.do("READ, type=" + binding + ", name=binding/1")
		x.find(binding, "name=binding/0")
		x.find(binding, "name=binding/7")
		x.query(binding, "identity", "name")

		x.create(linkRoute, "name", "lr", "prefix", "/r/", "direction", "in", "connection", "brk")
		x.create(linkRoute, "name", "lr", "prefix", "s", "direction", "in")
		x.create(linkRoute, "pattern", "s/*", "prefix", nil, "direction", "out")
		x.create(linkRoute, "prefix", int32(1), "direction", "in")
		x.create(linkRoute, "prefix", "t")
		x.create(ownRoute, "name", "mine", "pattern", "u/#", "direction", "in")
		x.create(ownRoute, "pattern", "/", "direction", "in")
		f.linkRoutes[0].Active, f.linkRoutes[1].Via, f.linkRoutes[2].Container = true, "B", "app"
		x.query(linkRoute, "name", "dir", "operStatus", "via")
		x.query(ownRoute, "name", "pattern", "containerId")
		x.do("DELETE, type=" + ownRoute + ", name=mine")
		x.do("DELETE, type=" + linkRoute + ", name=lr")
		x.lines = append(x.lines, fmt.Sprint("link routes left: ", len(f.linkRoutes)))
	})
}

func TestTranscriptOfEndpoints(t *testing.T) {
	transcribe(t, "endpoints.txt", func(x *transcript, f *reporting) {
		f.listeners = append(f.listeners, config.Listener{Host: "::1", Port: "0"}, config.Listener{Host: "::1", Port: "0"})
		x.query("listener", "identity", "name")
		x.find("listener", "identity=listener/[::1]:0:2")
		x.find("listener", "name=listener/[::1]:0")
		x.create("listener", "host", "127.0.0.1", "port", "1")
		x.create("listener", "host", "127.0.0.1", "port", "1")
		x.create("listener", "name", "web", "host", "127.0.0.1", "port", "2")
		x.create("listener", "port", "2", "role", "inter-router", "host", "127.0.0.1", "maxFrameSize", "many")
		x.create("listener", "port", "2", "sslProfile", "missing")
		x.create("listener", "port", "2", "saslPlugin", "missing")
		x.create("connector", "port", "2", "proxyProfile", "missing")
		x.create("proxyProfile", "name", "proxy", "host", "proxy.example", "port", "3128")
		x.create("connector", "name", "far", "host", "far.example", "port", "2", "proxyProfile", "proxy")
		x.query("connector", "name", "connectionMsg", "failoverUrls")
		x.create("authServicePlugin", "name", "auth", "host", "127.0.0.1", "port", "3")
		for _, entity := range [][2]string{{"proxyProfile", "proxy"}, {"authServicePlugin", "auth"}} {
			x.query(entity[0], "identity")
			x.find(entity[0], "identity="+entity[1])
			x.do("DELETE, type=" + entity[0] + ", name=" + entity[1])
			x.query(entity[0], "identity")
		}
		f.self.Mode = config.Standalone
		x.create("listener", "host", "127.0.0.1", "port", "4", "role", "normal")

		x.create("dummy", "name", "d")
		x.create("dummy", "name", "d")
		x.create("dummy", "name", "e")
		x.do("DELETE, type=dummy, name=d")
		x.query("dummy", "name")
		x.find("management", "identity=self")
		x.find("org.amqp.management", "name=self")
		x.find("org.amqp.management", "identity=self")
		x.find("log", "name=SERVR")
		x.find("log", "name=x"+strings.Repeat("é", 70))
	})
}

func TestTranscriptOfPolicy(t *testing.T) {
	transcribe(t, "policy.txt", func(x *transcript, f *reporting) {
		c := config.Default("h")
		c.Policy.Enabled = true
		f.loadPolicy(t, c)

		group := m("users", amqp.Symbol("bob"), "remoteHosts", "*", "maxSessions", uint32(2))
		x.record("CREATE, type=vhost", m("hostname", "v", "maxConnections", int32(2), "groups", m("g", group)), "identity", "maxConnections")
		x.create("vhost", "hostname", "v")
		x.create("vhost", "hostname", "w", "groups", m("g", math.NaN()))
		x.create("vhost", "hostname", "w", "groups", m("g", math.Inf(1)))
		x.create("vhost", "hostname", "w", "groups", m("g", []byte{1}))
		x.record("UPDATE, type=vhost, identity=vhost/v", m("maxConnections", int32(5)), "hostname", "maxConnections")
		x.query("vhost", "identity")

		keeper := f.PolicyKeeper()
		for _, user := range []string{"bob", "eve", "eve"} {
			_, _, _ = keeper.Open(policy.Caller{Vhost: "v", User: user, Host: netip.MustParseAddr("10.0.0.1")}, "10.0.0.1:99", func(*access.Rights, *amqp.Error) {})
		}
		x.do("READ, type=vhostStats, identity=vhostStats/v")
		keeper.Processed.Store(1)
		keeper.Current.Store(2)
		keeper.Denied.Store(10)
		keeper.LinksDenied.Store(20)
		keeper.SizeDenied.Store(40)
		x.query("policy", "connectionsProcessed", "connectionsCurrent", "connectionsDenied", "linksDenied", "maxMessageSizeDenied", "totalDenials")
		x.find("policy", "identity=policy/other")
		x.create("vhost", "hostname", "w")
		x.do("DELETE, type=vhost, identity=vhost/w")
		x.query("vhost", "identity")
	})
}
