package config

import (
	"sluice/router/control/logging"
)

// Config is a whole configuration with every default applied. Entities are in
// the order of the files.
type Config struct {
	Router       Router
	Listeners    []Listener // both AMQP and HTTP listeners, distinguished by Listener.HTTP
	Connectors   []Connector
	SSLProfiles  []SSLProfile
	AuthServices []AuthService
	Providers    []OAuthProvider
	Addresses    []Address
	LinkRoutes   []LinkRoute
	AutoLinks    []AutoLink
	Exchanges    []Exchange
	Bindings     []Binding
	Policy       Policy
	Vhosts       []Vhost
	Logs         []Log
	LogLevels    *logging.Mask // overrides Logs for all modules; nil for no override
	Warnings     Problems      // problems that do not keep the router from running

	ProxyProfiles []ProxyProfile
	Cyrus         *CyrusFile // nil if the loader has not looked for it

	// Mesh is the configuration from "sluice mesh apply", or nil. Its entities are included in the lists above.
	Mesh *Mesh `json:"-"`
	// Local holds the site's own sections for WithMesh. It is opaque, and nil unless a profile has a meshDir. It is exported
	// because an unexported field would break programs that compare configurations.
	Local *localSections `json:"-"`

	GeneratedID bool `json:"-"` // Router.ID was generated, because it was not configured

	PolicyOmitted bool `json:"-"` // enableVhostPolicy says neither yes nor no; see IgnoredVhosts
}

// entityTypes lists the section types of a configuration. Each type comes after the types that it can refer to.
var entityTypes = []entityType{
	typeOf("router", (*builder).addRouter, func(c *Config) []Router { return []Router{c.Router} }, func(*Router) string { return "" }),
	typeOf("sslProfile", (*builder).addSSLProfile, func(c *Config) []SSLProfile { return c.SSLProfiles }, func(p *SSLProfile) string { return p.Name }),
	typeOf("authServicePlugin", (*builder).addAuthService, func(c *Config) []AuthService { return c.AuthServices }, func(s *AuthService) string { return s.Name }),
	typeOf("oauthProvider", (*builder).addProvider, func(c *Config) []OAuthProvider { return c.Providers }, func(p *OAuthProvider) string { return p.Name }),
	typeOf("proxyProfile", (*builder).addProxyProfile, func(c *Config) []ProxyProfile { return c.ProxyProfiles }, func(p *ProxyProfile) string { return p.Name }),
	typeOf("listener", (*builder).addListener, func(c *Config) []Listener { return c.Listeners }, (*Listener).Key),
	typeOf("connector", (*builder).addConnector, func(c *Config) []Connector { return c.Connectors }, (*Connector).Key),
	typeOf("address", (*builder).addAddress, func(c *Config) []Address { return c.Addresses }, (*Address).Key),
	typeOf("linkRoute", (*builder).addLinkRoute, func(c *Config) []LinkRoute { return c.LinkRoutes }, (*LinkRoute).Key),
	typeOf("autoLink", (*builder).addAutoLink, func(c *Config) []AutoLink { return c.AutoLinks }, (*AutoLink).Key),
	typeOf("exchange", (*builder).addExchange, func(c *Config) []Exchange { return c.Exchanges }, func(x *Exchange) string { return x.Name }),
	typeOf("binding", (*builder).addBinding, func(c *Config) []Binding { return c.Bindings }, (*Binding).ident),
	typeOf("policy", (*builder).addPolicy, func(c *Config) []Policy { return []Policy{c.Policy} }, func(*Policy) string { return "" }),
	typeOf("vhost", (*builder).addVhost, func(c *Config) []Vhost { return c.Vhosts }, func(v *Vhost) string { return v.Hostname }),
	typeOf("log", (*builder).addLog, func(c *Config) []Log { return meant(c.Logs) }, func(l *Log) string { return l.Module.String() }),
}

// references maps each attribute that names another entity to that entity's section.
var references = map[string]string{
	"sslProfile": "sslProfile", "saslPlugin": "authServicePlugin", "oauthProvider": "oauthProvider", "exchangeName": "exchange",
	"proxyProfile": "proxyProfile", "tunnelSslProfile": "sslProfile",
}

type entityType struct {
	section string
	add     func(*builder, *entity) // decodes and checks an entity, and adds it to the Config
	diff    func(old, now *Config) []Change
}

// typeOf describes a type whose entities are identified by key from one configuration to the next.
func typeOf[T any](section string, add func(*builder, *entity), list func(*Config) []T, key func(*T) string) entityType {
	return entityType{section, add, func(old, now *Config) []Change { return compare(section, list(old), list(now), key) }}
}
