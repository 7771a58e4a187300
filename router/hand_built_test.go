package router_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/oauth"
	"sluice/router/forward"
)

// baseConfig returns a configuration for a test to change. No test lets its router run, so the connector never dials.
func baseConfig() *config.Config {
	c, problems := config.LoadText("router.yaml", `
router: {id: A, mode: interior}
listener: {name: in, host: 127.0.0.1, port: 0}
connector: {name: out, host: 127.0.0.1, port: 1, role: inter-router}
address: {prefix: jobs, workQueue: yes, retrySeconds: 60}
linkRoute: {prefix: routed, direction: in}
exchange: {name: x, address: x}
binding: {exchangeName: x, nextHopAddress: bound}
`, config.Options{})
	return must(c, problems.Err())
}

func addVhost(c *config.Config, change func(*config.Vhost, *config.Group)) {
	v := config.Vhost{Hostname: "$default", MaxConnections: 9, PerUser: 9, PerHost: 9}
	v.Groups = []config.Group{{Name: "g", RemoteHosts: []string{"*"}, Sources: []string{"*"}, PerUser: -1, PerHost: -1, MaxReceivers: 9}}
	change(&v, &v.Groups[0])
	c.Policy.Enabled = true
	c.Vhosts = append(c.Vhosts, v)
}

func addProvider(c *config.Config, change func(*oauth.Spec)) {
	s := oauth.Spec{Name: "p", Issuer: "https://localhost", Audiences: []string{"a"}, UserClaim: "sub"}
	change(&s)
	c.Providers = append(c.Providers, config.OAuthProvider{Spec: s})
}

type configEdit = func(*config.Config)

// refusedEdits maps the beginning of an error to the edit that causes it.
var refusedEdits = map[string]configEdit{
	`router: HelloInterval is 1ns; use a duration such as 1 * time.Second`: func(c *config.Config) { c.Router.HelloInterval = 1 },
	`router: RAInterval is 30ns`:                   func(c *config.Config) { c.Router.RAInterval = 30 },
	`router: RemoteLSMaxAge is 60ns`:               func(c *config.Config) { c.Router.RemoteLSMaxAge = 60 },
	`router: HelloMaxAge is`:                       func(c *config.Config) { c.Router.HelloMaxAge = math.MaxInt64 },
	`router: ID is not set`:                        func(c *config.Config) { c.Router = config.Router{Mode: config.EdgeMode} },
	`router: DefaultDistribution is "Unavailable"`: func(c *config.Config) { c.Router.DefaultDistribution = "Unavailable" },
	`router: ManagementFileAccess is "no"`:         func(c *config.Config) { c.Router.ManagementFileAccess = "no" },
	`log: Module 99`: func(c *config.Config) {
		c.Logs = make([]config.Log, 1)
		c.Logs[0].Module = 99
	},
	`nobody can connect, because Policy.MaxConnections is 0`: func(c *config.Config) { c.Policy = config.Policy{} },

	`listener "127.0.0.1:0": Role is not set; set it, or get the configuration from config.LoadText`: func(c *config.Config) {
		c.Listeners[0] = config.Listener{Host: "127.0.0.1", Port: "0"}
	},
	`listener "in": Role is "client"`:                    func(c *config.Config) { c.Listeners[0].Role = "client" },
	`listener "in": Limits is not set`:                   func(c *config.Config) { c.Listeners[0].Limits = config.Limits{} },
	`listener "in": Limits.LinkBytes is -1`:              func(c *config.Config) { c.Listeners[0].LinkBytes = -1 },
	`listener "in": Limits.OutgoingHigh is -1`:           func(c *config.Config) { c.Listeners[0].OutgoingHigh = -1 },
	`listener "in": Limits.IdleTimeout is 16ns`:          func(c *config.Config) { c.Listeners[0].IdleTimeout = 16 },
	`listener "in": Limits.StripAnnotations is "yes"`:    func(c *config.Config) { c.Listeners[0].StripAnnotations = "yes" },
	`listener "in": HandshakeTimeout is -1s`:             func(c *config.Config) { c.Listeners[0].HandshakeTimeout = -time.Second },
	`listener "in": HandshakeTimeout is 5ns`:             func(c *config.Config) { c.Listeners[0].HandshakeTimeout = 5 },
	`listener "in": RequireSSL needs TLS`:                func(c *config.Config) { c.Listeners[0].RequireSSL = true },
	`listener "in": SASLMechanisms has "external"`:       func(c *config.Config) { c.Listeners[0].SASLMechanisms = []string{"external"} },
	`listener "in": SASLMechanisms has "PLAIN EXTERNAL"`: func(c *config.Config) { c.Listeners[0].SASLMechanisms = []string{"PLAIN EXTERNAL"} },

	`connector "out": Port is not set`:                      func(c *config.Config) { c.Connectors[0].Port = "" },
	`connector "out": the Cost is`:                          func(c *config.Config) { c.Connectors[0].Cost = math.MaxInt },
	`connector "out": Limits.LinkCapacity is -1`:            func(c *config.Config) { c.Connectors[0].LinkCapacity = -1 },
	`connector "out": TunnelHostname would not be verified`: func(c *config.Config) { c.Connectors[0].TunnelHostname = "hub" },
	`connector "out": SASLMechanisms is ["plain"]`:          func(c *config.Config) { c.Connectors[0].SASLMechanisms = []string{"plain"} },
	`proxyProfile "p": Port is not set`:                     func(c *config.Config) { c.ProxyProfiles = []config.ProxyProfile{{Name: "p"}} },
	`authServicePlugin "s": Port is not set`:                func(c *config.Config) { c.AuthServices = []config.AuthService{{Name: "s", Host: "localhost"}} },
	`authServicePlugin "s": the passwords of users would go to h:1 in clear text`: func(c *config.Config) {
		c.AuthServices = []config.AuthService{{Name: "s", Host: "h", Port: "1"}}
	},
	`connector "out": the password or token could go to h:`: func(c *config.Config) { c.Connectors[0].Host, c.Connectors[0].SASLUsername = "h", "u" },
	`vhost "$default": group "g" has MaxMessagesPerSecond -1`: func(c *config.Config) {
		addVhost(c, func(_ *config.Vhost, g *config.Group) { g.MaxMessagesPerSecond = -1 })
	},
	`listener "in": clients would send their tokens to`: func(c *config.Config) {
		addProvider(c, func(*oauth.Spec) {})
		l := &c.Listeners[0]
		l.Pos, l.Host, l.AuthenticatePeer, l.OAuthProvider = config.Position{}, "0.0.0.0", true, "p"
	},

	`address: the field Match is not set; set it to the result of ParsePrefix("news")`: func(c *config.Config) {
		c.Addresses = append(c.Addresses, config.Address{Prefix: "news"})
	},
	`address "jobs/#": the field Match does not agree with "secret"`: func(c *config.Config) { c.Addresses[0].Prefix = "secret" },
	`address "jobs/#": the Priority is 10`:                           func(c *config.Config) { c.Addresses[0].Priority = 10 },
	`address "jobs/#": Distribution is "fanout"`:                     func(c *config.Config) { c.Addresses[0].Distribution = "fanout" },
	`linkRoute "r": the field Match is not set; set it to the result of ParsePattern("a/*")`: func(c *config.Config) {
		c.LinkRoutes[0] = config.LinkRoute{Name: "r", Pattern: "a/*"}
	},
	`linkRoute "routed/# OUT": Direction is "OUT"`:    func(c *config.Config) { c.LinkRoutes[0].Direction = "OUT" },
	`autoLink "a": Address is not set`:                func(c *config.Config) { c.AutoLinks = []config.AutoLink{{Name: "a"}} },
	`autoLink "a": the Filters must be a JSON object`: func(c *config.Config) { c.AutoLinks = []config.AutoLink{{Name: "a", Filters: "color = 'red'"}} },
	`exchange "x": Address is not set`:                func(c *config.Config) { c.Exchanges[0].Address = "" },
	`binding "b": Exchange is not set`:                func(c *config.Config) { c.Bindings[0] = config.Binding{Name: "b", NextHop: "n"} },
	`binding "b": NextHop is not set`:                 func(c *config.Config) { c.Bindings[0] = config.Binding{Name: "b", Exchange: "x"} },

	`oauthProvider "p": Issuer is not set`:    func(c *config.Config) { addProvider(c, func(s *oauth.Spec) { s.Issuer = "" }) },
	`oauthProvider "p": Audiences is not set`: func(c *config.Config) { addProvider(c, func(s *oauth.Spec) { s.Audiences = nil }) },
	`oauthProvider "p": UserClaim is not set`: func(c *config.Config) { addProvider(c, func(s *oauth.Spec) { s.UserClaim = "" }) },
	`oauthProvider "p": the Algorithms are`:   func(c *config.Config) { addProvider(c, func(s *oauth.Spec) { s.Algorithms = []string{"none"} }) },

	`vhost "$default": group "g" admits nobody; set MaxConnections, PerUser and PerHost`: func(c *config.Config) {
		addVhost(c, func(v *config.Vhost, _ *config.Group) {
			*v = config.Vhost{Hostname: v.Hostname, MaxConnections: 9, Groups: v.Groups}
		})
	},
	`vhost "$default": group "g" admits nobody, because PerUser`: func(c *config.Config) {
		addVhost(c, func(_ *config.Vhost, g *config.Group) {
			*g = config.Group{Name: g.Name, Sources: g.Sources, MaxReceivers: 9}
		})
	},
	`vhost "$default": group "g" allows no link`:                     func(c *config.Config) { addVhost(c, func(_ *config.Vhost, g *config.Group) { g.MaxReceivers = 0 }) },
	`vhost "$default": group "g" admits nobody, because RemoteHosts`: func(c *config.Config) { addVhost(c, func(_ *config.Vhost, g *config.Group) { g.RemoteHosts = nil }) },
	`listener "in": RequireSSL needs a certificate`: func(c *config.Config) {
		c.SSLProfiles = make([]config.SSLProfile, 1)
		c.SSLProfiles[0].Name = "tls"
		c.Listeners[0].SSLProfile = "tls"
		c.Listeners[0].RequireSSL = true
	},
	`sslProfile "m": CACertFile is not set`: func(c *config.Config) { addMeshProfile(c, "", "crl") },
	`sslProfile "m": CRLFile is not set`:    func(c *config.Config) { addMeshProfile(c, "ca", "") },
}

func addMeshProfile(c *config.Config, caFile, crlFile string) {
	var p config.SSLProfile
	p.Name = "m"
	p.MeshDir = "no-such-directory"
	p.CACertFile = caFile
	p.CRLFile = crlFile
	c.SSLProfiles = append(c.SSLProfiles, p)
}

func newRouter(t *testing.T, c *config.Config) (*router.Router, error) {
	r, err := router.New(router.Options{Config: c, Embedded: true})
	if err == nil {
		t.Cleanup(func() { _ = r.Close() })
	}
	return r, err
}

func TestHandBuiltConfigurationIsRefused(t *testing.T) {
	running := must(newRouter(t, baseConfig()))
	for want, edit := range refusedEdits {
		c := baseConfig()
		edit(c)
		_, errNew := newRouter(t, c)
		_, errReload := running.Reload(c)
		for _, err := range []error{errNew, errReload} {
			if err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("the error is %v, want %s", err, want)
			}
		}
	}
	if _, err := running.Reload(nil); err == nil {
		t.Error("a reload has accepted nil")
	}
}

func TestHandBuiltEntityIsRefused(t *testing.T) {
	c := baseConfig()
	listener := c.Listeners[0]
	r := must(newRouter(t, &config.Config{}))
	_, errRoute := r.CreateClientRoute("reply", config.LinkRoute{Prefix: "routed"})
	for want, err := range map[string]error{
		"Match is not set":           errRoute,
		"Role is not set":            r.CreateListener(config.Listener{Host: "127.0.0.1", Port: "0"}),
		"Policy.MaxConnections is 0": r.CreateListener(listener),
		"the role inter-router needs a router with the mode interior": r.CreateConnector(c.Connectors[0]),
		"the role edge needs a router with the mode interior or edge": r.CreateConnector(config.Connector{Role: config.RoleEdge}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %s", err, want)
		}
	}
}

// A reload cannot change the mode, so it must not apply a connector that the running mode cannot serve.
func TestReloadRefusesRolesOfAnotherMode(t *testing.T) {
	standalone := baseConfig()
	standalone.Router.Mode = config.Standalone
	standalone.Connectors = nil
	_, err := must(newRouter(t, standalone)).Reload(baseConfig())
	if err == nil || !strings.Contains(err.Error(), `this router runs with the mode "standalone"`) {
		t.Errorf("the error is %v", err)
	}
}

// Most of these would be errors in a file, but programs depend on them.
func TestHandBuiltConfigurationIsAccepted(t *testing.T) {
	jobs := must(address.ParsePrefix("jobs"))
	for name, edit := range map[string]configEdit{
		"high watermark below the low one":  func(c *config.Config) { c.Addresses[0].WaitingHighCount = 100 },
		"retries without a work queue":      func(c *config.Config) { c.Addresses[0].WorkQueue = false },
		"address with only Match":           func(c *config.Config) { c.Addresses[0] = config.Address{Match: jobs} },
		"missing dead-letter address":       func(c *config.Config) { c.Addresses[0].DeadLetterAddress = "failed" },
		"link route without a direction":    func(c *config.Config) { c.LinkRoutes[0].Direction = "" },
		"router literal":                    func(c *config.Config) { c.Router = config.Router{ID: "A", Mode: config.Interior} },
		"listener that refuses every login": func(c *config.Config) { c.Listeners[0].AuthenticatePeer = true },
		"redirects without TLS":             func(c *config.Config) { c.Connectors[0].FollowRedirects = true },
		"fast hellos":                       func(c *config.Config) { c.Router.HelloInterval = time.Millisecond },
		"connector with few limits":         func(c *config.Config) { c.Connectors[0].Limits = config.Limits{LinkBytes: 1 << 20} },
		"listener with copied limits": func(c *config.Config) {
			c.Listeners[0] = config.Listener{Host: "127.0.0.1", Port: "0", Role: config.RoleNormal, Limits: c.Listeners[0].Limits}
		},
		"health checks without a policy": func(c *config.Config) {
			c.Listeners[0] = config.Listener{Host: "127.0.0.1", Port: "0", HTTP: true, Healthz: true}
			c.Policy = config.Policy{}
		},
		"high priority without a mesh": func(c *config.Config) {
			c.Router.Mode = ""
			c.Connectors = nil
			c.Addresses[0].Priority = 100
		},
		"broker without limits": func(c *config.Config) { c.Connectors[0] = config.Connector{Port: "1", Role: config.RoleRouteContainer} },
		"vhost for connectors": func(c *config.Config) {
			addVhost(c, func(v *config.Vhost, _ *config.Group) {
				*v = config.Vhost{Hostname: "b", Groups: []config.Group{{Name: config.ConnectorGroup, Sources: []string{"*"}, MaxReceivers: 9}}}
			})
		},
		"provider":     func(c *config.Config) { addProvider(c, func(*oauth.Spec) {}) },
		"locked vhost": func(c *config.Config) { addVhost(c, func(v *config.Vhost, _ *config.Group) { v.MaxConnections = 0 }) },
		"banned group": func(c *config.Config) {
			addVhost(c, func(_ *config.Vhost, g *config.Group) { *g = config.Group{Name: "banned", Users: []string{"mallory"}} })
		},
		"incomplete vhost without a policy": func(c *config.Config) {
			addVhost(c, func(_ *config.Vhost, g *config.Group) { g.MaxReceivers = 0 })
			c.Policy.Enabled = false
		},
	} {
		c := baseConfig()
		edit(c)
		if _, err := newRouter(t, c); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A file can lock everybody out on purpose.
func TestLoadedZeroLimitsAreAccepted(t *testing.T) {
	const limits = "maxConnectionsPerUser: 0, maxConnectionsPerHost: 0"
	c, problems := config.LoadText("router.yaml", `
listener: {host: 127.0.0.1, port: 0}
policy: {enableVhostPolicy: yes, maxConnections: 0}
vhost:
  - {hostname: a, maxConnections: 0, `+limits+`, groups: {g: {users: u, remoteHosts: "*", sources: q, maxSenders: 0, maxReceivers: 0, `+limits+`}}}
`, config.Options{})
	if _, err := newRouter(t, must(c, problems.Err())); err != nil {
		t.Error(err)
	}
}

func TestRemovingADuplicateAddressKeepsTheOther(t *testing.T) {
	closed := baseConfig()
	closed.Addresses[0] = config.Address{Match: closed.Addresses[0].Match, Distribution: config.Unavailable}
	both := baseConfig()
	both.Addresses = append(slices.Clone(closed.Addresses), both.Addresses...)
	r := must(newRouter(t, both))
	must(r.Reload(closed))
	shared := r.Inside().Shared
	if got := shared.Treatment(address.Parse("jobs", shared.Identity)).Distribution; got != forward.Unavailable {
		t.Errorf("the distribution is %v", got)
	}
}
