package config

import (
	"fmt"
	"slices"

	"sluice/amqp/sasl"
)

// This file refuses the sections that would let a password or a token cross the network unencrypted only because they lack an
// sslProfile. Those are errors of the configuration, and not refusals at login, because a router that started and then refused its
// peers would pass its readiness probe.

// ExposesTokens reports whether other machines would send their tokens to the listener in clear text.
func (l *Listener) ExposesTokens() bool {
	return l.unencrypted() && l.TakesAMQP() && slices.ContainsFunc(saslSupported, l.AllowsTokens)
}

// exposesPasswords reports whether other machines could send their passwords to the listener in clear text. HTTP's basic
// authentication counts as PLAIN.
func (l *Listener) exposesPasswords() bool {
	return l.unencrypted() && (l.UsersFile() != "" || l.SASLPlugin != "") && l.Allows(sasl.MechanismPlain)
}

func (l *Listener) unencrypted() bool {
	return l.SSLProfile == "" && !IsLoopback(l.Host) && !l.AllowInsecure
}

// ExposesSecretTo reports whether the connector might send its password or token over the network in clear text if it connected to
// host. Its peer chooses the mechanisms to offer, so only saslMechanisms can rule out PLAIN.
func (c *Connector) ExposesSecretTo(host string) bool {
	sendsPassword := c.SASLUsername != "" && (c.SASLMechanisms == nil || slices.Contains(c.SASLMechanisms, sasl.MechanismPlain))
	crossesNetwork := c.ProxyProfile != "" || !IsLoopback(host)
	return (sendsPassword || c.SASLTokenFile != "") && crossesNetwork && !c.usesTLS() && !c.AllowInsecure
}

// ExposesSecrets reports whether the router would relay its clients' passwords over the network in clear text.
func (s *AuthService) ExposesSecrets() bool {
	return s.SSLProfile == "" && !IsLoopback(s.Host) && !s.AllowInsecure
}

// checkListenerEncryption only warns of a listener with passwords whose section has authenticatePeer. Such sections are common
// in files of Qpid Dispatch and of earlier releases, and their clients can use SCRAM, which reveals no password.
func (b *builder) checkListenerEncryption(e *entity, l *Listener) {
	if e.given["requireSsl"] != nil || l.RequireEncrypted || b.replaced(e, l) || b.flawed(e) {
		return
	}
	p := Problem{Pos: l.Pos}
	secrets, alternative := "tokens", ""
	switch {
	case l.ExposesTokens():
	case l.exposesPasswords():
		secrets, p.Warning = "passwords", e.given["authenticatePeer"] != nil
		if !l.HTTP {
			alternative = "or saslMechanisms: SCRAM-SHA-256 if all clients support it, "
		}
	default:
		return
	}
	p.Text = fmt.Sprintf("clients could send their %s to %s in clear text; "+
		`set sslProfile in the listener ("sluice mesh init --client-hosts HOST" sets up a router with its own certificates), `+
		"%sor requireSsl: no if you trust the network", secrets, l.Address(), alternative)
	if !p.Warning {
		p.Repair = opening(l, "requireSsl", secrets+" in clear text")
	}
	b.refuseUnsafe(p)
}

func (b *builder) checkConnectorEncryption(e *entity, c *Connector) {
	if !c.ExposesSecretTo(c.Host) || b.flawed(e) {
		return
	}
	secret, alternative := "token", ""
	if c.SASLTokenFile == "" {
		secret, alternative = "password", "or saslMechanisms: SCRAM-SHA-256 if the peer supports it, "
	}
	b.refuseClearText(e, fmt.Sprintf("the connector could send its %s to %s in clear text", secret, c.Address()), alternative)
}

func (b *builder) checkAuthServiceEncryption(e *entity, s *AuthService) {
	if s.ExposesSecrets() && !b.flawed(e) {
		b.refuseClearText(e, fmt.Sprintf("the router would send the passwords of users to %s in clear text", s.Address()), "")
	}
}

// refuseClearText reports the risk of a section that opens connections.
func (b *builder) refuseClearText(e *entity, risk, alternative string) {
	p := Problem{Pos: e.pos, Text: fmt.Sprintf("%s; set sslProfile in this section, %sor allowInsecure: yes if you trust the network", risk, alternative)}
	if e.given["allowInsecure"] == nil {
		p.Repair = &Repair{Pos: e.pos, Add: "allowInsecure: yes", Why: risk}
	}
	b.refuseUnsafe(p)
}
