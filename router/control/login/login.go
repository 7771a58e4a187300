package login

import (
	"crypto/tls"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"sluice/amqp/sasl"
	"sluice/router/access"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/oauth"
)

// A Method is one way to authenticate.
type Method interface {
	// offer extends the SASL mechanisms of the methods before it.
	offer(l *Login, mechs []sasl.ServerMechanism) []sasl.ServerMechanism
}

// A Login is the authentication of one client. A connector's connection has the zero Login, which does no authentication.
type Login struct {
	Listener *config.Listener
	Methods  []Method
	From     netip.Addr
	TLS      *tls.ConnectionState // nil for none
	Began    time.Time

	// Reason says why a token or a password was refused, if the log should give more detail than the client gets.
	Reason string

	tried string      // the user of a failed attempt
	needs string      // the prerequisite of a configured mechanism that the client lacks
	visit *auth.Visit // the login at an authentication service; nil unless such a service decides

	passwordUser atomic.Pointer[string]
	meshUser     atomic.Pointer[meshLogin]

	// Guarded by the connection's lock.
	state      tokenState
	token      oauth.Identity // of the newest token; zero unless the client has logged in with a token
	longest    oauth.Identity // of the token that expires last
	expiry     *time.Timer
	onDeadline func()
}

// SASL returns the server for the client's SASL exchange. It is called under the connection's lock.
func (l *Login) SASL() *sasl.Server {
	var mechs []sasl.ServerMechanism
	for _, m := range l.Methods {
		mechs = m.offer(l, mechs)
	}
	if l.visit != nil {
		return l.visit.Server()
	}
	s := sasl.NewServer(mechs...)
	s.Needs = l.needs
	return s
}

// Granted returns the groups and addresses that an identity provider or authentication service has granted to the user.
func (l *Login) Granted() (groups []string, addresses *access.Grant) {
	if l.visit != nil {
		return l.visit.Granted.Groups, l.visit.Granted.Addresses
	}
	return l.token.Groups, nil
}

// PasswordUser returns the user, if the users file has authenticated the client. It is safe for concurrent use.
func (l *Login) PasswordUser() (name string, ok bool) {
	if user := l.passwordUser.Load(); user != nil {
		return *user, true
	}
	return "", false
}

// Tried returns the user of a failed login, if known.
func (l *Login) Tried() string {
	if l.visit != nil {
		return ForLog(l.visit.Tried)
	}
	return ForLog(l.tried)
}

// ForLog shortens a user name that an unauthenticated client has chosen.
func ForLog(user string) string {
	return strings.Clone(strings.ToValidUTF8(user[:min(len(user), 64)], "\uFFFD"))
}

// End is called when the connection has ended.
func (l *Login) End() {
	if l.visit != nil {
		l.visit.End()
	}
}
