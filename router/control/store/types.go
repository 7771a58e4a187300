package store

import (
	"cmp"
	"fmt"

	"sluice/router/control/config"
)

// Tables has a table for each section type of the configuration.
type Tables struct {
	Router       *Table[config.Router]
	SSLProfiles  *Table[config.SSLProfile]
	AuthServices *Table[config.AuthService]
	Providers    *Table[config.OAuthProvider]
	Proxies      *Table[config.ProxyProfile]
	Addresses    *Table[config.Address]
	AutoLinks    *Table[config.AutoLink]
	Exchanges    *Table[config.Exchange]
	Bindings     *Table[config.Binding]
	Policy       *Table[config.Policy]
	Vhosts       *Table[config.Vhost]
	LinkRoutes   *Table[config.LinkRoute]
	Listeners    *Table[config.Listener]
	Connectors   *Table[config.Connector]
	Logs         *Table[config.Log]
}

// New returns an empty store. Types commit in the order below, so that each type follows the types that it refers to, and
// rules are in force before a new listener accepts connections.
func New() *Store {
	s := new(Store)
	s.Router = Add(s, Type[config.Router]{Section: "router", InPlace: true})
	s.SSLProfiles = Add(s, Type[config.SSLProfile]{Section: "sslProfile"})
	s.AuthServices = Add(s, Type[config.AuthService]{
		Section: "authServicePlugin",
		Refs:    func(a *config.AuthService) []Ref { return []Ref{{"sslProfile", a.SSLProfile}} },
	})
	s.Providers = Add(s, Type[config.OAuthProvider]{
		Section: "oauthProvider", InPlace: true,
		Refs: func(p *config.OAuthProvider) []Ref { return []Ref{{"sslProfile", p.SSLProfile}} },
	})
	s.Proxies = Add(s, Type[config.ProxyProfile]{
		Section: "proxyProfile",
		Refs:    func(p *config.ProxyProfile) []Ref { return []Ref{{"sslProfile", p.SSLProfile}} },
	})
	s.Addresses = Add(s, Type[config.Address]{
		Section: "address", InPlace: true,
		Key:    (*config.Address).Key,
		Unique: func(a *config.Address) Ref { return Ref{"pattern", a.Key()} },
	})
	s.AutoLinks = Add(s, Type[config.AutoLink]{Section: "autoLink", Key: (*config.AutoLink).Key, SharedKeys: true, Renumber: true})
	s.Exchanges = Add(s, Type[config.Exchange]{
		Section: "exchange",
		Unique:  func(x *config.Exchange) Ref { return Ref{"address", x.Address} },
	})
	s.Bindings = Add(s, Type[config.Binding]{
		Section: "binding", Cascade: true, SharedKeys: true,
		Key:  func(b *config.Binding) string { return cmp.Or(b.Name, b.Exchange+" "+b.Key+" "+b.NextHop) },
		Refs: func(b *config.Binding) []Ref { return []Ref{{"exchange", b.Exchange}} },
		Unique: func(b *config.Binding) Ref {
			return Ref{"key and next hop", fmt.Sprintf("%q %q %q %d", b.Exchange, b.Key, b.NextHop, b.NextHopPhase)}
		},
	})
	s.Policy = Add(s, Type[config.Policy]{Section: "policy", InPlace: true})
	s.Vhosts = Add(s, Type[config.Vhost]{Section: "vhost", InPlace: true, Key: func(v *config.Vhost) string { return v.Hostname }})
	s.LinkRoutes = Add(s, Type[config.LinkRoute]{Section: "linkRoute", Key: (*config.LinkRoute).Key})
	s.Listeners = Add(s, Type[config.Listener]{
		Section: "listener", Key: (*config.Listener).Key, Refresh: (*config.Config).UpdateCyrus,
		Refs: func(l *config.Listener) []Ref {
			return []Ref{{"sslProfile", l.SSLProfile}, {"authServicePlugin", l.SASLPlugin}, {"oauthProvider", l.OAuthProvider}}
		},
	})
	s.Connectors = Add(s, Type[config.Connector]{
		Section: "connector", Key: (*config.Connector).Key,
		Refs: func(c *config.Connector) []Ref {
			return []Ref{{"sslProfile", c.SSLProfile}, {"sslProfile", c.TunnelSSLProfile}, {"proxyProfile", c.ProxyProfile}}
		},
	})
	// Logs come last: opening their files and switching to them is one step, which nothing may fail after.
	s.Logs = Add(s, Type[config.Log]{
		Section: "log", InPlace: true, From: (*config.Config).EffectiveLogs,
		Key: func(l *config.Log) string { return l.Module.String() },
	})
	return s
}
