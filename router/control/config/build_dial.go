package config

import (
	"net"
	"net/url"
	"strings"

	"sluice/router/control/auth"
)

// ProxyProfile is a proxyProfile entity: an HTTP proxy that connectors tunnel through.
type ProxyProfile struct {
	Pos      Position
	Name     string
	Host     string
	Port     string
	Username string
	Password auth.Secret // resolved

	SSLProfile    string // for TLS to the proxy itself, or empty
	AllowInsecure bool   // see ExposesPassword
}

// Address returns host:port for net.Dial.
func (p *ProxyProfile) Address() string { return net.JoinHostPort(p.Host, dialPort(p.Port)) }

func (b *builder) addProxyProfile(e *entity) {
	p := decode(e, ProxyProfile{Pos: e.pos})
	p.Host, p.Password = hostOf(p.Host), b.password(e, "password", auth.PasswordForms{Literal: true})
	if e.get("host") != nil {
		b.checkHost(e)
	}
	if e.get("port") != nil {
		b.checkPort(e)
	}
	switch {
	case strings.Contains(p.Username, ":"):
		b.mistake(e.posOf("username"), "username cannot contain a colon; set the password in the attribute password")
	case p.Username == "" && e.text("password") != "":
		b.mistake(e.posOf("password"), "password needs a user name; set username in the proxyProfile")
	}
	b.config.ProxyProfiles, b.proxies = append(b.config.ProxyProfiles, p), append(b.proxies, e)
}

// checkWebSocket checks the WebSocket attributes of a connector.
func (b *builder) checkWebSocket(e *entity, c *Connector) {
	for _, name := range []string{"websocketPath", "tunnelSslProfile"} {
		if e.text(name) != "" && !c.WebSocket {
			b.mistake(e.posOf(name), "%s needs a WebSocket; set websocket: yes in the connector", name)
		}
	}
	if path := c.WebSocketPath; path != "" {
		if _, err := url.ParseRequestURI(path); err != nil || path[0] != '/' || strings.ContainsAny(path, " #") {
			b.mistake(e.posOf("websocketPath"), "websocketPath must be a URL path such as /amqp, but is %s", quoted(path))
		}
	}
	if c.TunnelHostname != "" && c.TunnelSSLProfile == "" {
		b.mistake(e.posOf("tunnelHostname"), "tunnelHostname needs TLS inside the WebSocket; set tunnelSslProfile in the connector")
	}
}

// checkTunnel checks the websocketTunnel of a listener.
func (b *builder) checkTunnel(e *entity, l *Listener) {
	switch {
	case !l.WebSocketTunnel:
	case l.HTTP:
		b.mistake(e.posOf("websocketTunnel"), "websocketTunnel is not allowed on an HTTP listener; use a separate listener without http and httpRootDir")
	case l.SSLProfile == "":
		b.mistake(e.posOf("websocketTunnel"), "websocketTunnel needs an sslProfile; set sslProfile in the listener")
	}
}

func (c *Connector) usesTLS() bool { return c.SSLProfile != "" || c.TunnelSSLProfile != "" }
