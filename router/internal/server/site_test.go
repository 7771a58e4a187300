package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"sluice/amqp/frames"
	"sluice/router/broker/containers"
	"sluice/router/broker/pool"
	"sluice/router/broker/routes"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/store"
	"sluice/router/control/tlsprofile"
	"sluice/router/peer/admission"
)

// loaded returns a Server that has loaded a configuration without listeners. Its tasks never begin, so it dials nothing.
func loaded(t *testing.T, yaml string) *Server {
	t.Helper()
	cfg, problems := config.LoadText("x.yaml", yaml, config.Options{ID: "R"})
	if cfg == nil {
		t.Fatal(problems)
	}
	cfg.Listeners = nil
	shared := &admission.Router{Routes: &routes.Table{Pools: new(pool.Set)}}
	s := New(live.New(live.Options{Router: cfg.Router, Shared: shared, Logs: logging.Discard()}),
		Options{Store: store.New(), Tasks: new(Tasks), Containers: new(containers.Containers), Ready: func() bool { return false }})
	if _, err := s.Store.Load(cfg); err != nil {
		t.Fatal(err)
	}
	return s
}

// paris returns the Server of a mesh's first site, and its profile.
func paris(t *testing.T, sections string) (*Server, *tlsprofile.Profile) {
	t.Helper()
	dir := enroll.Dir(filepath.Join(t.TempDir(), "mesh"))
	if err := dir.Init("paris", enroll.Address{Host: "paris", Port: "1"}, time.Hour, []byte("#\n")); err != nil {
		t.Fatal(err)
	}
	s := loaded(t, fmt.Sprintf("router: {id: paris, mode: interior}\nsslProfile: [{name: mesh, uidFormat: n, meshDir: %q}]\n%s", dir, sections))
	return s, s.siteProfile()
}

func TestWhatASiteReports(t *testing.T) {
	s, p := paris(t, "")
	m := s.member(p)
	equal(t, "sites", []bool{s.IsSite(), loaded(t, "router: {id: R}").IsSite()}, []bool{true, false})
	equal(t, "its member", m != nil && s.configuringMember() == m && len(s.allMembers()) == 1, true)
	equal(t, "joined", s.sites(), []string{"paris"})
	equal(t, "revoked", s.revoked("paris"), false)
	equal(t, "neighbours", s.MayHaveNeighbours(), false)

	var seen []string
	for _, c := range s.Certificates() {
		valid := c.NotBefore.Before(c.NotAfter) && !c.NotBefore.IsZero()
		seen = append(seen, fmt.Sprintf("%s automatic=%v overdue=%v valid=%v", c.Profile, c.Automatic, c.Overdue, valid))
		equal(t, "file of the certificate", filepath.Base(c.File), enroll.CertFile)
	}
	equal(t, "own certificates", seen, []string{"mesh automatic=true overdue=false valid=true"})
	equal(t, "loaded certificates", s.LoadedCertificates(), p.Inventory())
	equal(t, "expiries", s.expiries(), p.Expiries())
}

func TestPeersWithASiteCertificate(t *testing.T) {
	s, p := paris(t, "")
	cert, err := x509.ParseCertificate(p.Client("", false).Certificates[0].Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	peer := func(role config.Role, in bool, mechanism string, p *tlsprofile.Profile) *connection {
		return &connection{Connection: live.Connection{
			Role: role, In: in, Profile: p, Handler: &admission.Connection{Mechanism: mechanism},
			TLS: &tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}},
		}}
	}
	for name, c := range map[string]struct {
		*connection
		role             string
		client, verified bool
	}{
		"a router":                 {peer(config.RoleInterRouter, true, "EXTERNAL", p), enroll.Interior, false, true},
		"a client":                 {peer(config.RoleNormal, true, "EXTERNAL", p), enroll.Interior, true, false},
		"at another profile":       {peer(config.RoleNormal, true, "", nil), enroll.Interior, true, false},
		"a client with a password": {peer(config.RoleNormal, true, "PLAIN", p), "", false, false},
		"a broker":                 {peer(config.RoleRouteContainer, false, "PLAIN", p), enroll.Interior, false, false},
	} {
		equal(t, name, []any{s.meshRole(c.connection), s.isMeshClient(c.connection), c.verifiesID()}, []any{c.role, c.client, c.verified})
	}
	equal(t, "TLS without a certificate", s.checkRevoked(new(tls.ConnectionState)), nil)
	equal(t, "an interior router at a listener for edges",
		s.checkSite(peer(config.RoleEdge, true, "EXTERNAL", p), &frames.Open{ContainerID: "paris"}).Description,
		`"paris" is an interior router, but the listener has role: edge; use a listener with role: inter-router and acceptEdges: yes`)
	equal(t, "a profile that was replaced", loaded(t, "router: {id: R}").checkSite(peer(config.RoleInterRouter, true, "EXTERNAL", p), new(frames.Open)), errOutdated)
}

func TestConnectorsToOtherSites(t *testing.T) {
	s, p := paris(t, `
proxyProfile: [{name: a, host: proxy-a, port: 3128}, {name: b, host: proxy-b, port: 3128}]
connector:
  - {name: broker, host: broker, port: 1, role: route-container, sslProfile: mesh, proxyProfile: a}
  - {name: plain, host: plain, port: 1, role: inter-router, peerIds: oslo, proxyProfile: a}
  - {name: rome, host: rome, port: 1, role: inter-router, sslProfile: mesh, peerIds: rome, proxyProfile: b, discoverSites: true, cost: 7}`)
	plan := s.planConnectors("mesh", s.member(p), "")
	equal(t, "plan", []any{plan.template.Name, plan.covered}, []any{"rome", []string{"rome"}})

	for scheme, want := range map[string][2]string{
		"":    {"proxy-b:3128 path= outer=true tunnel=false", "ws=false mesh/"},
		"ws":  {"proxy-b:3128 path=/p outer=false tunnel=true", "ws=true /mesh"},
		"wss": {"proxy-b:3128 path=/p outer=true tunnel=true", "ws=true mesh-https/mesh"},
	} {
		site := enroll.Site{Name: "bern", Address: enroll.Address{Scheme: scheme, Host: "bern.example", Port: "443"}}
		if scheme != "" {
			site.Address.Path = "/p"
		}
		d := s.dialerTo(site, p)
		equal(t, "dialer for "+scheme, fmt.Sprintf("%s path=%s outer=%v tunnel=%v", d.Proxy.Address, d.WebSocket, d.TLS != nil, d.TunnelTLS != nil), want[0])
		if scheme == "wss" {
			equal(t, "the name that HTTPS verifies", d.TLS.ServerName, "bern.example")
		}
		c := connectorTo(site, *plan.template, "mesh")
		equal(t, "connector for "+scheme,
			fmt.Sprintf("%s %s %v cost=%d discovers=%v ws=%v %s/%s", c.Name, c.Address(), c.PeerIDs, c.Cost, c.DiscoverSites, c.WebSocket, c.SSLProfile, c.TunnelSSLProfile),
			"discovered/bern bern.example:443 [bern] cost=7 discovers=false "+want[1])
	}

	rome := s.Store.Connectors.Find("key", "rome")
	moved := rome.Value
	moved.Port = "2"
	equal(t, "an unconnected connector serves only its own address", []bool{serves(rome, rome.Value), serves(rome, moved)}, []bool{true, false})
	equal(t, "a connector to a router outside the mesh", s.MayHaveNeighbours(), true)

	if _, err := s.Store.Connectors.Set(connectorTo(enroll.Site{Name: "gone", Address: enroll.Address{Host: "gone", Port: "1"}}, rome.Value, "mesh")); err != nil {
		t.Fatal(err)
	}
	equal(t, "reconciled", s.reconcile("mesh", s.member(p)), nil)
	equal(t, "the connector to a site that is not in the mesh", s.Store.Connectors.Find("key", "discovered/gone"), nil)
}
