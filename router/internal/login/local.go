package login

import (
	"context"
	"slices"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/tlsprofile"
)

// Anonymous admits clients without credentials, if the listener allows that.
type Anonymous struct{}

func (Anonymous) offer(l *Login, mechs []sasl.ServerMechanism) []sasl.ServerMechanism {
	if l.Listener.Allows(sasl.MechanismAnonymous) {
		mechs = append(mechs, &sasl.Anonymous{})
	}
	return mechs
}

// Certificates identifies clients by their TLS certificates. Profile is nil without TLS.
type Certificates struct{ Profile *tlsprofile.Profile }

func (c Certificates) offer(l *Login, mechs []sasl.ServerMechanism) []sasl.ServerMechanism {
	identity := ""
	if c.Profile != nil && l.TLS != nil {
		identity = c.Profile.Identity(*l.TLS)
	}
	switch {
	case identity != "" && l.Listener.Allows(sasl.MechanismExternal):
		mechs = append(mechs, &sasl.External{Identity: identity})
	case identity == "" && slices.Contains(l.Listener.SASLMechanisms, sasl.MechanismExternal):
		l.needs = "TLS and a client certificate"
	}
	return mechs
}

// Passwords checks SCRAM and PLAIN logins against a users file.
type Passwords struct {
	Users *auth.Users
	Queue *auth.Queue
}

func (p Passwords) offer(l *Login, mechs []sasl.ServerMechanism) []sasl.ServerMechanism {
	ended := func(user string, ok bool) {
		if ok {
			l.passwordUser.Store(&user)
		} else {
			l.tried = user
		}
	}
	for _, mechanism := range sasl.ScramMechanisms {
		if !l.Listener.Allows(mechanism) || !p.Users.Offers(mechanism, slices.Contains(l.Listener.SASLMechanisms, mechanism)) {
			continue
		}
		mechs = append(mechs, &sasl.Scram{Mechanism: mechanism, Lookup: func(user string) sasl.ScramLogin {
			login := p.Queue.Scram(p.Users, mechanism, l.From, user)
			verify := login.Verify
			login.Verify = func(ctx context.Context, response []byte, prove func(sasl.ScramKeys) bool) (string, bool, error) {
				identity, ok, err := verify(ctx, response, prove)
				ended(user, ok)
				return identity, ok, err
			}
			return login
		}})
	}
	if l.Listener.Allows(sasl.MechanismPlain) {
		mechs = append(mechs, &sasl.Plain{Verify: func(ctx context.Context, user, password string) (string, bool, error) {
			identity, ok, err := p.Queue.Verify(ctx, p.Users, auth.Login{From: l.From, User: user, Password: password})
			ended(user, ok)
			return identity, ok, err
		}})
	}
	return mechs
}
