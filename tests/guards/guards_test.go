package guards

import (
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/mesh"
	"sluice/router/wire/qd"
	"sluice/tests/harness/slow"
)

var transports = []transport{
	{name: "tcp"}, {name: "tls", tls: true}, {name: "ws", ws: true}, {name: "wss", tls: true, ws: true},
	{name: "proxy-tcp", proxy: true}, {name: "proxy-tls", proxy: true, tls: true},
	{name: "proxy-ws", proxy: true, ws: true}, {name: "proxy-wss", proxy: true, tls: true, ws: true},
}

const (
	clients  = "normal route-container"
	policed  = clients + " edge" // interior routers trust each other
	allRoles = policed + " inter-router"

	sidecar      = "127.0.0.6" // where Istio's remote clients come from
	unauthorized = "amqp:unauthorized-access"
	manager      = "targets: $management, allowDynamicSource: yes, "
	operator     = manager + "allowManagementChanges: yes" // an edge router needs the setting
	authenticate = "authenticatePeer: yes, "
	certificates = authenticate + "saslMechanisms: EXTERNAL"
)

func always(transport) bool      { return true }
func overTLS(t transport) bool   { return t.tls }
func overHTTP(t transport) bool  { return t.ws }
func overProxy(t transport) bool { return t.proxy }

var guards = []struct {
	name, roles string
	applies     func(transport) bool
	settings    settings
	attempt     func(*rig)
}{
	// Transport and authentication
	{"requireSsl", allRoles, overTLS, settings{listener: "requireSsl: yes"}, inClear},
	{"requireEncryption", allRoles, overTLS, settings{listener: "requireEncryption: yes"}, inClear},
	{"proxyHeader", allRoles, overProxy, settings{}, func(r *rig) { r.connect(login{proxyLine: pick(r, nil, new(""))}).admitted("") }},
	{"password", allRoles, always, settings{listener: authenticate}, func(r *rig) {
		r.connect(login{user: "alice", password: pick(r, "pw", "wrong")}).admitted("")
	}},
	{"anonymous", allRoles, always, settings{listener: authenticate}, func(r *rig) { r.connect(login{user: pick(r, "alice", "")}).admitted("") }},
	{"skipSASL", allRoles, always, settings{listener: authenticate}, func(r *rig) { r.connect(login{user: "alice", noSASL: !r.legit}).admitted("") }},
	{"foreignCA", allRoles, overTLS, settings{listener: certificates}, func(r *rig) { r.connect(login{cert: pick(r, &r.good, &r.foreign)}).admitted("") }},
	{"revocation", allRoles, overTLS, settings{listener: certificates}, func(r *rig) { r.connect(login{cert: pick(r, &r.good, &r.revoked)}).admitted("") }},

	// HTTP
	{"origin", allRoles, overHTTP, settings{listener: "websocketOrigins: '*.example.com'"}, func(r *rig) {
		r.connect(login{header: http.Header{"Origin": {pick(r, "https://app.example.com", "https://example.org")}}}).admitted("403")
	}},
	{"hostOfFiles", allRoles, overHTTP, settings{listener: "httpRootDir: DIR, websocketOrigins: '*.example.com'"}, func(r *rig) {
		r.get("http://"+pick(r, "mq.example.com", "example.org")+"/page", 403)
	}},
	{"hostOfMetrics", allRoles, overHTTP, settings{}, func(r *rig) { r.get("http://"+pick(r, "localhost", "example.org")+"/metrics", 403) }},
	{"httpPassword", allRoles, overHTTP, settings{listener: authenticate + "httpRootDir: DIR"}, func(r *rig) {
		r.get("http://alice:"+pick(r, "pw", "wrong")+"@localhost/page", 401)
	}},
	{"metricsRights", allRoles, overHTTP, settings{listener: authenticate, alice: manager}, func(r *rig) {
		r.get("http://"+pick(r, "alice", "bob")+":pw@localhost/metrics", 403)
	}},

	// Identity
	{"containerID", allRoles, always, settings{listener: "peerIds: 'peer=alice, ${user}'"}, func(r *rig) { r.user().admitted("peerIds") }},
	{"edgeID", "edge", always, settings{listener: "peerIds: peer"}, func(r *rig) { r.user().tryLink(downlink(pick(r, "peer", "other")), "peerIds") }},
	{"routerID", "inter-router", always, settings{listener: "peerIds: 'claimed-*'"}, func(r *rig) {
		p, id := r.connect(login{id: "claimed-a"}), pick(r, "claimed-a", "claimed-b")
		p.receive(withCapability(amqptest.Receiving("in", 0, ""), qd.CapControl))
		hello := mesh.NewMessage(id, "amqp:/_local/qdhello", &mesh.Hello{ID: id, Seen: []string{"R"}})
		p.publish(withCapability(amqptest.Sending("out", 1, ""), qd.CapControl), hello.Append(nil))
		p.verdict(id, "peerIds") // the router names its neighbour, or the reason for closing
	}},

	// Connections, links and messages
	{"maxConnections", allRoles, always, settings{policy: "maxConnections: 0"}, func(r *rig) {
		r.policy = pick(r, "maxConnections: 1", r.policy)
		r.reloadAlice("")
		r.user().admitted("")
	}},
	{"perUser", policed, always, settings{bob: "maxConnectionsPerUser: 1"}, func(r *rig) {
		r.user().want(begin)
		r.user().admitted("too many")
	}},
	{"remoteHosts", policed, always, settings{alice: "sources: q"}, func(r *rig) {
		r.connect(login{user: "alice", from: pick(r, "", sidecar)}).admitted("no right to connect")
	}},
	{"sources", policed, always, settings{alice: "sources: q", bob: "targets: q"}, func(r *rig) { r.user().tryLink(amqptest.Receiving("l", 0, "q"), unauthorized) }},
	{"targets", policed, always, settings{alice: "targets: q", bob: "sources: q"}, func(r *rig) { r.user().tryLink(amqptest.Sending("l", 0, "q"), unauthorized) }},
	{"dynamicSource", policed, always, settings{alice: "allowDynamicSource: yes", bob: "sources: '*'"}, func(r *rig) { r.user().tryLink(dynamic(), unauthorized) }},
	{"maxReceivers", policed, always, settings{alice: "sources: q", bob: "sources: q, maxReceivers: 0"}, func(r *rig) {
		r.user().tryLink(amqptest.Receiving("l", 0, "q"), "resource-limit-exceeded")
	}},
	{"waypoint", policed, always, settings{alice: "sources: q", bob: "sources: q, allowWaypointLinks: no"}, func(r *rig) {
		r.user().tryLink(withCapability(amqptest.Receiving("l", 0, "q"), qd.CapWaypoint), unauthorized)
	}},
	{"messageTarget", policed, always, settings{alice: "allowAnonymousSender: yes, targets: q", bob: "allowAnonymousSender: yes"}, deliver(nil, "violation on target")},
	{"userID", policed, always, settings{alice: "allowAnonymousSender: yes, targets: q", bob: "allowAnonymousSender: yes, targets: q"}, deliver([]byte("alice"), "user_id")},
	{"downlinkRole", clients + " inter-router", always, settings{}, func(r *rig) {
		a := amqptest.Receiving("l", 0, "E")
		if r.role == "inter-router" {
			a = withCapability(a, qd.CapData)
		}
		r.user().tryLink(pick(r, a, downlink("E")), "qd:")
	}},

	// Links that the router opens or treats specially. Each is also taken away by a reload.
	{"downlink", "edge", always, settings{alice: "sources: _edge/E", bob: "sources: _edge/F"}, func(r *rig) {
		p := r.user()
		if p.receive(downlink("E")); r.legit {
			r.eventually(func() bool { active, _ := r.running.Inside().Edges.Counts(); return active == 1 })
			r.reloadAlice("")
		}
		p.want("add _edge/E to the sources")
	}},
	{"autoLinkOut", "route-container", always, settings{alice: "sources: q", bob: "targets: q, sources: ext",
		sections: "autoLink: {address: q, externalAddress: ext, containerId: peer, direction: out}"}, autoLink},
	{"autoLinkIn", "route-container", always, settings{alice: "targets: q", bob: "sources: q",
		sections: "autoLink: {address: q, connection: tested, direction: in}"}, autoLink},
	{"linkRouteIn", "route-container", always, settings{alice: "sources: q", bob: "targets: q",
		sections: "linkRoute: {prefix: q, containerId: peer, direction: in}"}, func(r *rig) {
		p := r.user()
		p.want(begin)
		routed(p, amqptest.Sending("l", 0, "q"))
	}},
	{"linkRouteOut", "route-container", always, settings{alice: "targets: q", bob: "sources: q",
		sections: "linkRoute: {prefix: q, connection: tested, direction: out}"}, func(r *rig) {
		p := r.user()
		p.want(begin)
		routed(p, amqptest.Receiving("l", 0, "q"))
	}},
	{"ownLinkRoute", policed, always, settings{alice: manager + "sources: q", bob: manager}, func(r *rig) {
		p := r.user()
		p.message("$management", createRequest(p.replyTo(), "router.connection.linkRoute", "pattern", "q", "direction", "in"))
		p.want("Created")
		routed(p, amqptest.Sending("l", 0, "q"))
	}},

	// Management
	{"readOnly", policed, always, settings{alice: operator, bob: manager + "allowManagementChanges: no"}, func(r *rig) { r.user().change() }},
	{"sidecar", policed, always, settings{}, remoteChange(login{from: sidecar})},
	{"sidecarWithLogin", policed, always, settings{}, remoteChange(login{user: "alice", from: sidecar})},
	{"sidecarWithPolicy", policed, always, settings{alice: operator}, func(r *rig) { r.connect(pick(r, login{user: "alice"}, login{from: sidecar})).change() }},
	{"proxyLoopback", policed, overProxy, settings{}, remoteChange(login{})},
	{"proxyUnknown", policed, overProxy, settings{}, remoteChange(login{proxyLine: new("PROXY UNKNOWN\r\n")})},
	{"forwardedFor", policed, overHTTP, settings{}, remoteChange(login{header: http.Header{"X-Forwarded-For": {"127.0.0.1"}}})},
	{"behindProxy", policed, always, settings{listener: "behindProxy: yes"}, func(r *rig) { r.connect(login{plain: r.legit}).change() }},
	{"remoteFiles", policed, always, settings{}, func(r *rig) {
		r.makeAliceOperator()
		r.connect(pick(r, r.local(), login{user: "alice", from: sidecar})).nameFile("$management")
	}},
	{"relayedFiles", policed, always, settings{}, func(r *rig) {
		r.makeAliceOperator()
		properties, err := encoding.AppendAny(nil, encoding.Map{{Key: qd.PropConnection, Value: int32(1)}})
		must(r.T, err)
		r.connect(pick(r, r.local(), login{user: "alice", properties: properties})).nameFile("")
	}},
	{"localReplyTo", allRoles, always, settings{}, func(r *rig) {
		r.makeAliceOperator()
		local := r.connect(login{plain: true})
		request, err := createRequest(local.replyTo(), "sslProfile", "caCertFile", r.dir+"/ca").Append(nil)
		must(r.T, err)
		a := amqptest.Sending("out", 1, "_topo/0/R/$management")
		if r.role == "inter-router" && !r.legit {
			a = withCapability(amqptest.Sending("out", 1, ""), qd.CapData)
		}
		r.connect(pick(r, r.local(), login{user: "alice", from: sidecar})).publish(a, request)
		local.answered("managementFileAccess")
	}},
}

func TestGuards(t *testing.T) {
	slow.Test(t)
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux for several loopback addresses")
	}
	credentials := newCredentials(t)
	for _, g := range guards {
		for _, via := range transports {
			if !g.applies(via) {
				continue
			}
			for role := range strings.FieldsSeq(g.roles) {
				t.Run(g.name+"/"+via.name+"/"+role, func(t *testing.T) {
					r := rig{T: t, credentials: credentials, transport: via, settings: g.settings, role: role}
					r.start()
					legit := r
					legit.legit = true
					g.attempt(&r)
					g.attempt(&legit)
				})
			}
		}
	}
}

// local is a login that counts as local: at the listener under test, if it can have one.
func (r *rig) local() login { return login{plain: r.proxy || !strings.Contains(clients, r.role)} }

func (r *rig) eventually(ok func() bool) {
	r.Helper()
	for end := time.Now().Add(timeout); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			r.Fatalf("legitimate=%v: timed out", r.legit)
		}
	}
}

func inClear(r *rig) {
	r.tls = r.legit
	r.connect(login{}).admitted("")
}

func downlink(id string) *frames.Attach {
	return withCapability(amqptest.Receiving("down", 0, id), qd.CapDownlink)
}

// remoteChange expects that a local client may change the router, and that the login l may not.
func remoteChange(l login) func(*rig) {
	return func(r *rig) { r.connect(pick(r, r.local(), l)).change() }
}

// makeAliceOperator lets alice change the router from any host.
func (r *rig) makeAliceOperator() {
	r.alice = "targets: '*, $management', allowManagementChanges: yes, allowDynamicSource: yes"
	r.reload("alice, remoteHosts: 127.0.0.1", "alice, remoteHosts: '*'", "allowDynamicSource: yes", "allowDynamicSource: yes, allowAnonymousSender: yes")
}

// deliver sends to an address without receivers, so a permitted message is released.
func deliver(userID []byte, why string) func(*rig) {
	return func(r *rig) {
		const disposition = "\x00S\x15"
		p := r.user()
		p.message("", &messaging.Message{Properties: &messaging.Properties{To: "q", UserID: userID}, Body: "text"})
		p.verdict(disposition, why)
	}
}

const notServed = "does not let the container serve"

func autoLink(r *rig) {
	p := r.user()
	if !r.legit {
		r.eventually(func() bool { return strings.Contains(r.running.AutoLinks()[0].LastError, notServed) })
		return
	}
	p.want(attach)
	r.reloadAlice("")
	p.want(notServed)
}

func routed(container *peer, a *frames.Attach) {
	client := container.connect(login{plain: true})
	if client.send(a); !container.legit {
		client.want(notServed)
		return
	}
	container.want(attach)
	container.reloadAlice("")
	container.want(notServed)
}
