package login

import (
	"context"
	"fmt"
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

// Passwords checks SCRAM and PLAIN logins against a users file, the users of a mesh, or both.
type Passwords struct {
	Users *auth.Users       // nil without a file
	Mesh  func() *MeshUsers // nil without meshClients
	Queue *auth.Queue

	// CatchingUp reports whether the site may be about to get newer users. It is nil without meshClients.
	CatchingUp func() bool
}

// A passwordCheck applies Passwords to one login, with the mesh's users as they were when the mechanisms were offered.
type passwordCheck struct {
	*Login
	file *auth.Users
	mesh *MeshUsers
}

// usersFor returns the set of users against which a name is checked. The users file takes precedence over the mesh's users,
// because it is the site's own.
func (c passwordCheck) usersFor(name string) *auth.Users {
	if c.file == nil || (c.mesh != nil && has(c.mesh.users, name) && !has(c.file, name)) {
		return c.mesh.users
	}
	return c.file
}

func has(users *auth.Users, name string) bool {
	_, exists := users.Fingerprint(name)
	return exists
}

// offers reports whether to offer a SCRAM mechanism. If the listener has both a users file and the mesh's users, and the
// latter can fall back on PLAIN, only the file decides. The reason is that clients prefer SCRAM even if their user has no
// keys for it.
func (c passwordCheck) offers(mechanism string) bool {
	switch {
	case !c.Listener.Allows(mechanism):
		return false
	case c.file != nil && c.file.Offers(mechanism, slices.Contains(c.Listener.SASLMechanisms, mechanism)):
		return true
	case c.mesh == nil || mechanism == "SCRAM-SHA-1": // the mesh's users have no keys for SCRAM-SHA-1
		return false
	}
	return c.file == nil || !c.Listener.Allows(sasl.MechanismPlain)
}

func (c passwordCheck) ended(users *auth.Users, name string, ok bool) {
	switch {
	case !ok:
		c.tried, c.Reason = name, c.mesh.explain(name)
	case users == c.file:
		c.passwordUser.Store(&name)
	default:
		fingerprint, _ := users.Fingerprint(name)
		c.meshUser.Store(&meshLogin{name, fingerprint})
	}
}

var errTooEarly = fmt.Errorf("the site may not have the mesh's newest users yet; %w", sasl.ErrBusy)

// tooEarly reports whether a failed login may have failed only because it was checked against outdated users of the mesh.
func (p Passwords) tooEarly(c passwordCheck, name string) bool {
	if c.mesh == nil || (c.file != nil && has(c.file, name)) {
		return false
	}
	return p.CatchingUp() || p.Mesh() != c.mesh
}

// conclude records the result of a password check, and returns the error for the SASL outcome.
func (p Passwords) conclude(c passwordCheck, users *auth.Users, name string, ok bool, err error) error {
	c.ended(users, name, ok)
	if ok || err != nil || !p.tooEarly(c, name) {
		return err
	}
	c.Reason = ""
	return errTooEarly
}

func (p Passwords) offer(l *Login, mechs []sasl.ServerMechanism) []sasl.ServerMechanism {
	c := passwordCheck{Login: l, file: p.Users}
	if p.Mesh != nil {
		c.mesh = p.Mesh()
	}
	for _, mechanism := range sasl.ScramMechanisms {
		if !c.offers(mechanism) {
			continue
		}
		mechs = append(mechs, &sasl.Scram{Mechanism: mechanism, Lookup: func(user string) sasl.ScramLogin {
			users := c.usersFor(user)
			login := p.Queue.Scram(users, mechanism, l.From, user)
			verify := login.Verify
			login.Verify = func(ctx context.Context, response []byte, prove func(sasl.ScramKeys) bool) (string, bool, error) {
				identity, ok, err := verify(ctx, response, prove)
				return identity, ok, p.conclude(c, users, user, ok, err)
			}
			return login
		}})
	}
	if l.Listener.Allows(sasl.MechanismPlain) {
		mechs = append(mechs, &sasl.Plain{Verify: func(ctx context.Context, user, password string) (string, bool, error) {
			users := c.usersFor(user)
			identity, ok, err := p.Queue.Verify(ctx, users, auth.Login{From: l.From, User: user, Password: password})
			return identity, ok, p.conclude(c, users, user, ok, err)
		}})
	}
	return mechs
}
