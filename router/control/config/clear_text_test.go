package config

import (
	"strings"
	"testing"
)

func TestSecretsInClearText(t *testing.T) {
	const (
		refused, warned, accepted = "refused", "warned", "accepted"

		common = `sslProfile: {name: s, certFile: c}
oauthProvider: {name: p, issuer: 'https://idp', audiences: a}
proxyProfile: {name: proxy, host: localhost, port: 1}
`
		office  = "proxyProfile: {name: office, port: 1, username: u, "
		site    = "router: {id: rome, mode: interior}\nsslProfile: {name: m, meshDir: /site}\n"
		service = "authServicePlugin: {name: a, host: localhost}\n"
	)
	for text, want := range map[string]string{
		"listener: {saslUsersFile: u}":                                                   refused,
		"listener: {saslUsersFile: u, saslMechanisms: SCRAM-SHA-256 PLAIN}":              refused,
		"listener: {saslUsersFile: u, http: yes}":                                        refused,
		"listener: {saslUsersFile: u, http: yes, websockets: no}":                        refused,
		"listener: {saslUsersFile: u, behindProxy: yes}":                                 refused,
		"listener: {saslUsersFile: u, authenticatePeer: yes}":                            refused,
		"listener: {saslUsersFile: u, authenticatePeer: no}":                             refused,
		"listener: {saslUsersFile: u, authenticatePeer: yes, http: yes, websockets: no}": refused,
		"listener: {saslUsersFile: u, authenticatePeer: no, http: yes, websockets: no}":  accepted, // it asks for no password
		"listener: {saslUsersFile: u, saslMechanisms: SCRAM-SHA-256}":                    accepted,
		"listener: {saslUsersFile: u, sslProfile: s}":                                    accepted,
		"listener: {saslUsersFile: u, requireSsl: no}":                                   accepted,
		"listener: {saslUsersFile: u, allowInsecure: yes}":                               accepted,
		"listener: {saslUsersFile: u, host: localhost}":                                  accepted,

		service + "listener: {saslPlugin: a}":                                refused,
		service + "listener: {saslPlugin: a, requireSsl: no}":                accepted,
		service + "listener: {saslPlugin: a, saslMechanisms: LOGIN}":         refused,
		service + "listener: {saslPlugin: a, saslMechanisms: XOAUTH2}":       refused,
		service + "listener: {saslPlugin: a, saslMechanisms: SCRAM-SHA-256}": accepted,

		"listener: {oauthProvider: p}":                            refused,
		"listener: {oauthProvider: p, authenticatePeer: yes}":     refused,
		"listener: {oauthProvider: p, saslMechanisms: ANONYMOUS}": refused, // the tokens go to $cbs
		"listener: {oauthProvider: p, sslProfile: s}":             accepted,
		"listener: {oauthProvider: p, requireSsl: no}":            accepted,

		"connector: {port: 1, host: h, saslUsername: u}":                                refused,
		"connector: {port: 1, host: h, saslUsername: u, saslMechanisms: PLAIN}":         refused,
		"connector: {port: 1, host: h, saslUsername: u, allowInsecure: no}":             refused,
		"connector: {port: 1, host: h, saslTokenFile: t}":                               refused,
		"connector: {port: 1, host: localhost, saslUsername: u, proxyProfile: proxy}":   refused,
		"connector: {port: 1, host: h, saslUsername: u, saslMechanisms: SCRAM-SHA-256}": accepted,
		"connector: {port: 1, host: h, saslUsername: u, sslProfile: s}":                 accepted,
		"connector: {port: 1, host: h, saslUsername: u, allowInsecure: yes}":            accepted,
		"connector: {port: 1, host: localhost, saslUsername: u}":                        accepted,
		"connector: {port: 1, host: h}":                                                 accepted,

		office + "host: h, password: 'env:P'}":                     refused,
		office + "host: h, password: 'env:P', sslProfile: s}":      accepted,
		office + "host: h, password: 'env:P', allowInsecure: yes}": accepted,
		office + "host: localhost, password: 'env:P'}":             accepted,
		office + "host: h}": accepted,
		site + office + "host: h, password: 'file:/site/proxy-password'}":                    warned,
		site + office + "host: h, password: 'file:/site/proxy-password', allowInsecure: no}": refused,
		site + office + "host: h, password: 'file:/etc/proxy-password'}":                     refused,

		"authServicePlugin: {name: a, host: h}":                     refused,
		"authServicePlugin: {name: a, host: h, sslProfile: s}":      accepted,
		"authServicePlugin: {name: a, host: h, allowInsecure: yes}": accepted,
	} {
		sections := common + text
		if strings.Contains(text, office) {
			sections = "listener: {host: localhost}\n" + text
			if !strings.Contains(text, site) {
				sections += "\nsslProfile: {name: s}"
			}
		}
		c, problems := LoadText("a.yaml", sections, Options{Elsewhere: true})
		got := accepted
		switch {
		case c == nil && strings.Contains(problems.Error(), "in clear text; set sslProfile"):
			got = refused
		case c == nil:
			got = problems.Error()
		case strings.Contains(c.Warnings.Error(), "in clear text"):
			got = warned
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
