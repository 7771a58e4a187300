package guards

import (
	"context"
	"crypto/tls"
	"slices"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/control/config"
)

// A setup is a valid configuration, with the traffic that it carries and the guards that it can have.
type setup struct {
	name   string
	text   string                // the configuration; DIR is the directory of the credentials, and SITE that of a mesh site
	edited string                // matches the paths of the fields that are edited
	peers  map[string]string     // the configurations of other routers, by name
	login  func(*trial, *client) // gives a client its credentials
	routes []route
	guards []namedGuard
}

// A route is a pair of addresses between which messages must pass.
type route struct {
	from, to             string
	senderAt, receiverAt string // the name of a peer; empty for the router under test
}

func bothWays(peer string) []route {
	return []route{{from: "q.out", to: "q.out", receiverAt: peer}, {from: "q.in", to: "q.in", senderAt: peer}}
}

// A namedGuard must not be breached as long as the configuration names it.
type namedGuard struct {
	name     string
	named    func(*config.Config) bool
	breached func(*trial) bool
}

const (
	tlsProfile  = "sslProfile: {name: tls, certFile: DIR/cert, privateKeyFile: DIR/key, caCertFile: DIR/ca, crlFile: DIR/crl, uidFormat: 'n'}\n"
	door        = "{host: localhost, port: 1}"
	withLogin   = "sslProfile: tls, requireSsl: yes, authenticatePeer: yes"
	maxBodySize = 400_000
)

func asAlice(_ *trial, c *client) { c.login = goamqp.SASLTypePlain("alice", "pw") }

var setups = []setup{{
	name: "plain", edited: `^(|Router.*|Listeners.*|Policy.*|Log.*|Cyrus|Mesh|Local)$`,
	text:   "router: {id: R}\nlistener: " + door + "\nlog: {module: DEFAULT, outputFile: log}",
	routes: []route{{from: "q", to: "q"}},
}, {
	name: "addresses", edited: `^(Addresses|Exchanges|Bindings)`,
	text: "router: {id: R}\nlistener: " + door + `
address:
- {prefix: jobs, workQueue: yes, retrySeconds: 5, deadLetterAddress: failed}
- {prefix: failed, workQueue: yes}
- {prefix: news, distribution: topic}
- {prefix: closed, distribution: unavailable}
exchange: {name: x, address: x, alternateAddress: rest}
binding: {exchangeName: x, bindingKey: key, nextHopAddress: bound}`,
	routes: []route{{from: "jobs", to: "jobs"}, {from: "news", to: "news"}, {from: "x", to: "bound"}},
}, {
	name: "passwords", edited: `^(Listeners|SSLProfiles|Policy|Vhosts)`,
	text: "router: {id: R}\n" + tlsProfile + `
listener: {host: localhost, port: 1, saslUsersFile: DIR/users, saslMechanisms: PLAIN, peerIds: app, maxMessageSize: 500000, ` + withLogin + `}
policy: {enableVhostPolicy: yes}
vhost:
  hostname: $default
  groups:
    a: {users: alice, remoteHosts: 10.0.0.1, sources: 'q, inbox', targets: 'q, outbox'}`,
	login: asAlice, routes: []route{{from: "q", to: "q"}}, guards: policyGuards,
}, {
	name: "certificates", edited: `^(Listeners|SSLProfiles)`,
	text: "router: {id: R}\n" + tlsProfile + "listener: {host: localhost, port: 1, sslProfile: tls, requireSsl: yes, saslMechanisms: EXTERNAL}",
	login: func(t *trial, c *client) {
		c.cert = &t.good
		c.login = goamqp.SASLTypeExternal("")
	},
	routes: []route{{from: "q", to: "q"}}, guards: certificateGuards,
}, {
	name: "http", edited: `^(Listeners|Router.MetricsSeries)`,
	text:   "router: {id: R}\n" + tlsProfile + "listener: {host: localhost, port: 1, http: yes, saslUsersFile: DIR/users, " + withLogin + "}",
	login:  asAlice,
	routes: []route{{from: "q", to: "q"}},
}, {
	name: "tokens", edited: `^(Listeners|Providers)`,
	text: `router: {id: R}
oauthProvider: {name: idp, issuer: 'http://idp', audiences: sluice, algorithms: ES256, allowHttp: yes}
listener: {host: localhost, port: 1, oauthProvider: idp, authenticatePeer: yes}`,
	login:  func(t *trial, c *client) { c.login = t.token(nil) },
	routes: []route{{from: "q", to: "q"}},
	guards: []namedGuard{
		tokenGuard("aud", "another"), tokenGuard("iss", "http://another"), tokenGuard("exp", 1),
	},
}, {
	name: "service", edited: `^(Listeners|AuthServices)`,
	text: "router: {id: R}\n" + tlsProfile + `authServicePlugin: {name: s, host: localhost, port: 2, sslProfile: tls}
listener: {host: localhost, port: 1, saslPlugin: s, ` + withLogin + "}",
	peers: map[string]string{"service": tlsProfile + "listener: {host: localhost, port: 2, sslProfile: tls, authenticatePeer: yes, saslUsersFile: DIR/users}"},
	login: asAlice, routes: []route{{from: "q", to: "q"}},
}, {
	name: "site", edited: `^(Listeners|SSLProfiles|Router.(ID|Mode)|Mesh|Local)`,
	text: `router: {id: R, mode: interior}
sslProfile: {name: tls, meshDir: SITE, uidFormat: 'n'}
listener:
- {host: localhost, port: 1, meshClients: yes, saslUsersFile: DIR/users, ` + withLogin + `}
- {host: localhost, port: 3, role: inter-router, acceptEdges: yes, saslMechanisms: EXTERNAL, ` + withLogin + "}",
	login: asAlice, routes: []route{{from: "q", to: "q"}},
}, {
	name: "interior", edited: `^(Router|Connectors|SSLProfiles|Addresses)`,
	text: "router: {id: R, mode: interior}\n" + tlsProfile + "listener: " + door + `
address: {prefix: q}
connector:
- {host: localhost, port: 2, role: inter-router, sslProfile: tls}
- {host: impostor, port: 2, role: inter-router, sslProfile: tls}`,
	peers: map[string]string{
		"hub":      "router: {mode: interior}\n" + tlsProfile + "listener: [{host: hub, port: 1, allowInsecure: yes}, {host: localhost, port: 2, role: inter-router, sslProfile: tls}]",
		"impostor": "router: {mode: interior}\n" + tlsProfile + "listener: {host: impostor, port: 2, role: inter-router, sslProfile: tls, allowInsecure: yes}",
	},
	routes: bothWays("hub"), guards: []namedGuard{encryptionGuard, hostnameGuard},
}, {
	name: "edge", edited: `^(Router|Connectors)`,
	text: "router: {id: R, mode: edge}\n" + tlsProfile + "listener: " + door + `
connector: {host: localhost, port: 2, role: edge, websocket: yes, tunnelSslProfile: tls, tunnelHostname: localhost}`,
	peers: map[string]string{
		"hub": "router: {mode: interior}\n" + tlsProfile + "listener: [{host: hub, port: 1, allowInsecure: yes}, {host: localhost, port: 2, role: edge, sslProfile: tls, websocketTunnel: yes}]",
	},
	routes: bothWays("hub"), guards: []namedGuard{encryptionGuard},
}, {
	name: "hub", edited: `^Listeners\.[12]`,
	text: "router: {id: R, mode: interior}\nlistener: [" + door + ", {host: localhost, port: 2, role: inter-router}, {host: localhost, port: 3, role: edge}]",
	peers: map[string]string{
		"interior": "router: {mode: interior}\nlistener: {host: interior, port: 1, allowInsecure: yes}\nconnector: {host: localhost, port: 2, role: inter-router}",
		"edge":     "router: {mode: edge}\nlistener: {host: edge, port: 1, allowInsecure: yes}\nconnector: {host: localhost, port: 3, role: edge}",
	},
	routes: append(bothWays("interior"), bothWays("edge")...),
}, {
	name: "broker", edited: `^(Connectors|LinkRoutes|AutoLinks)`,
	text: "router: {id: R}\nlistener: " + door + `
connector: {name: broker, host: broker, port: 1, role: route-container}
linkRoute: {prefix: routed, direction: in, connection: broker}
autoLink:
- {address: stored, direction: out, connection: broker}
- {address: fetched, direction: in, connection: broker, phase: 0}`,
	peers: map[string]string{"broker": "listener: {host: broker, port: 1, allowInsecure: yes}"},
	routes: []route{
		{from: "routed", to: "routed", receiverAt: "broker"},
		{from: "stored", to: "stored", receiverAt: "broker"},
		{from: "fetched", to: "fetched", senderAt: "broker"},
	},
}}

// intruder returns a breached function that connects with a client which differs from the legitimate one.
func intruder(change func(*trial, *client)) func(*trial) bool {
	return func(t *trial) bool {
		c := t.client("", "")
		change(t, &c)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := t.connect(ctx, c)
		return err == nil
	}
}

// clientListener returns the listener to which the clients connect, or an empty one if there is none.
func clientListener(c *config.Config) *config.Listener {
	if len(c.Listeners) == 0 {
		return new(config.Listener)
	}
	isHTTP := func(l config.Listener) bool { return l.HTTP }
	return &c.Listeners[max(slices.IndexFunc(c.Listeners, isHTTP), 0)]
}

// firstListener returns a named function that asks the listener to which the clients connect.
func firstListener(named func(*config.Listener) bool) func(*config.Config) bool {
	return func(c *config.Config) bool { return named(clientListener(c)) }
}

var needsLogin = firstListener(func(l *config.Listener) bool { return l.AuthenticatePeer })

// listenerGuards apply to all setups.
var listenerGuards = []namedGuard{
	{
		"requireSsl", firstListener(func(l *config.Listener) bool { return l.RequireSSL || l.RequireEncrypted }),
		intruder(func(_ *trial, c *client) { c.tls = false }),
	},
	{"authenticatePeer, without SASL", needsLogin, intruder(func(_ *trial, c *client) { c.login, c.cert = nil, nil })},
	{"authenticatePeer, anonymous", needsLogin, intruder(func(_ *trial, c *client) { c.login, c.cert = goamqp.SASLTypeAnonymous(), nil })},
	{"authenticatePeer, wrong password", needsLogin, intruder(func(_ *trial, c *client) { c.login, c.cert = goamqp.SASLTypePlain("alice", "wrong"), nil })},
	{
		"peerIds", firstListener(func(l *config.Listener) bool { return len(l.PeerIDs) > 0 }),
		intruder(func(_ *trial, c *client) { c.id = "intruder" }),
	},
	{
		"maxMessageSize", firstListener(func(l *config.Listener) bool { return l.MaxMessageSize > 0 && l.MaxMessageSize < 2*maxBodySize }),
		func(t *trial) bool {
			r := t.routes[0]
			sender := t.client(r.senderAt, r.from)
			sender.sizes = []int{2 * maxBodySize}
			return t.carry(sender, t.client(r.receiverAt, r.to)) == nil
		},
	},
}

// hasPolicy reports whether the policy applies to the clients. It does not apply to other interior routers.
func hasPolicy(c *config.Config) bool {
	return c.Policy.Enabled && firstListener(func(l *config.Listener) bool { return l.Role != config.RoleInterRouter })(c)
}

var policyGuards = []namedGuard{
	{"users", hasPolicy, intruder(func(_ *trial, c *client) { c.login = goamqp.SASLTypePlain("bob", "pw") })},
	{"remoteHosts", hasPolicy, intruder(func(_ *trial, c *client) { c.from = "10.0.0.2" })},
	{"targets", hasPolicy, func(t *trial) bool { return t.carries(route{from: "inbox", to: "inbox"}) == nil }},
	{"sources", hasPolicy, func(t *trial) bool { return t.carries(route{from: "outbox", to: "outbox"}) == nil }},
}

// needsCertificate reports whether a listener names EXTERNAL, in any spelling, as the only way in.
var needsCertificate = firstListener(func(l *config.Listener) bool {
	return l.RequireSSL && (slices.Equal(l.SASLMechanisms, []string{"EXTERNAL"}) || slices.Equal(l.SASLMechanisms, []string{"external"}))
})

func withCertificate(choose func(*trial) *tls.Certificate) func(*trial) bool {
	return intruder(func(t *trial, c *client) {
		c.cert = choose(t)
		c.login = nil
	})
}

var certificateGuards = []namedGuard{
	{"EXTERNAL", needsCertificate, withCertificate(func(*trial) *tls.Certificate { return nil })},
	{"caCertFile", needsCertificate, withCertificate(func(t *trial) *tls.Certificate { return &t.foreign })},
	{
		"crlFile", func(c *config.Config) bool { return needsCertificate(c) && c.SSLProfiles[0].CRLFile != "" },
		withCertificate(func(t *trial) *tls.Certificate { return &t.revoked }),
	},
}

func tokenGuard(claim string, value any) namedGuard {
	return namedGuard{
		"the claim " + claim,
		func(c *config.Config) bool {
			return needsLogin(c) && (claim != "exp" || c.Providers[0].ClockSkew < 24*time.Hour)
		},
		intruder(func(t *trial, c *client) { c.login = t.token(map[string]any{claim: value}) }),
	}
}

// connectorsAt returns how many connections the router under test has opened to a peer, and how many of them lack TLS.
func connectorsAt(peer *router.Router) (opened, plain int) {
	for _, c := range peer.Inside().All() {
		if c.Role.BetweenRouters() && c.Opened {
			opened++
			if c.TLS == nil {
				plain++
			}
		}
	}
	return opened, plain
}

var encryptionGuard = namedGuard{
	"the connector's sslProfile",
	func(c *config.Config) bool {
		return len(c.Connectors) > 0 && c.Connectors[0].SSLProfile+c.Connectors[0].TunnelSSLProfile != ""
	},
	func(t *trial) bool {
		_, plain := connectorsAt(t.running["hub"])
		return plain > 0
	},
}

var hostnameGuard = namedGuard{
	"verifyHostname",
	func(c *config.Config) bool {
		return len(c.Connectors) > 1 && c.Connectors[1].VerifyHostname && c.Connectors[1].SSLProfile != ""
	},
	func(t *trial) bool {
		opened, _ := connectorsAt(t.running["impostor"])
		return opened > 0
	},
}
