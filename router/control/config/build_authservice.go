package config

import (
	"cmp"
	"net"
	"strings"
)

func (b *builder) addAuthService(e *entity) {
	s := decode(e, AuthService{Pos: e.pos})
	s.Host = strings.Trim(s.Host, "[]")
	old := e.text("authService")
	switch {
	case s.Host != "" && old != "":
		b.needless(e.posOf("authService"), "authService has no effect, because host is set")
	case old != "":
		b.warn(e.posOf("authService"), "attribute authService of authServicePlugin is deprecated; use host and port instead")
		host, port, err := net.SplitHostPort(old)
		if err != nil {
			host = strings.Trim(old, "[]")
		}
		s.Host, s.Port = host, cmp.Or(port, "amqp")
		if s.Host == "" || strings.ContainsAny(s.Host, " \t/") || badIP(s.Host) || !validPort(s.Port) || s.Port == "0" {
			b.mistake(e.posOf("authService"), "authService must be HOST:PORT with a port from 1 to 65535, but is %s", quoted(old))
		}
	case s.Host == "":
		b.missing(e.pos, "authServicePlugin", "host", e.empty)
	}
	if e.text("host") != "" {
		b.checkHost(e)
		b.checkPort(e)
	}
	b.checkAuthServiceEncryption(e, &s)
	b.config.AuthServices = append(b.config.AuthServices, s)
}

// checkPlugin checks what a listener says besides its saslPlugin.
func (b *builder) checkPlugin(e *entity) {
	if e.text("saslPlugin") == "" {
		return
	}
	if e.text("saslUsersFile") != "" {
		b.mistake(e.posOf("saslUsersFile"), "both saslPlugin and saslUsersFile are given; use one of them")
	}
	if !e.yes("authenticatePeer") && !e.yes("allowInsecure") && IsLoopback(e.text("host")) {
		b.warn(e.posOf("saslPlugin"), "clients can skip the login that saslPlugin checks; set authenticatePeer: yes in the listener")
	}
}
