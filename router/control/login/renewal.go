package login

import (
	"cmp"
	"fmt"
	"time"

	"sluice/amqp/driver"
	"sluice/amqp/sasl"
	"sluice/router/control/config"
	"sluice/router/control/oauth"
)

// tokenState determines the effect of put-token for an open connection. The methods in this file are called
// under the connection's lock.
//
//	state     Put                     Expire
//	unused    refused                 (no deadline)
//	optional  logs in: held           (no deadline)
//	required  logs in: held           ended
//	held      renews, for that user   held if an earlier token is still valid, else ended
//	ended     refused                 ended
type tokenState uint8

const (
	tokenUnused   tokenState = iota // the client has authenticated in another way
	tokenOptional                   // it is anonymous, and may stay so
	tokenRequired                   // it is anonymous at a listener with authenticatePeer
	tokenHeld
	tokenEnded
)

// Opened is called at the client's open. onDeadline must call Expire.
func (l *Login) Opened(mechanism string, onDeadline func()) {
	l.onDeadline = onDeadline
	switch {
	case l.token.User != "":
		l.hold(l.token)
	case l.Listener == nil || l.Listener.OAuthProvider == "" || (mechanism != "" && mechanism != sasl.MechanismAnonymous):
	case l.Listener.AuthenticatePeer:
		l.state = tokenRequired
		l.setDeadline(l.Began.Add(cmp.Or(l.Listener.HandshakeTimeout, driver.DefaultHandshakeTimeout)))
	case l.Listener.Role == config.RoleNormal:
		l.state = tokenOptional
	}
}

// NeedsToken reports whether the client has yet to authenticate at $cbs.
func (l *Login) NeedsToken() bool { return l.state == tokenRequired }

// Put makes a verified token the current one, and reports whether that logs the client in.
func (l *Login) Put(id oauth.Identity) (first bool, err error) {
	switch {
	case l.state == tokenUnused:
		return false, &oauth.Refusal{Why: "the connection has not logged in with a token"}
	case l.state == tokenEnded:
		return false, &oauth.Refusal{Why: "the connection is closing"}
	case l.state == tokenHeld && id.User != l.token.User:
		return false, &oauth.Refusal{Why: fmt.Sprintf("the token is for another user: %.128q", id.User)}
	}
	first = l.state != tokenHeld
	l.hold(id)
	return first, nil
}

// Expire drops an expired token. It returns the groups that now apply, or false if the connection must end.
func (l *Login) Expire() (groups []string, valid bool) {
	for _, id := range []oauth.Identity{l.token, l.longest} { // a Put may have overtaken the timer
		if l.state == tokenHeld && time.Now().Before(id.Expires) {
			l.hold(id)
			return id.Groups, true
		}
	}
	l.state = tokenEnded
	return nil, false
}

// Closed is called when the connection closes. It stops the timer, and makes Put refuse any token that is still being
// verified.
func (l *Login) Closed() {
	l.state = tokenEnded
	if l.expiry != nil {
		l.expiry.Stop()
	}
}

func (l *Login) hold(id oauth.Identity) {
	l.state, l.token = tokenHeld, id
	if !id.Expires.Before(l.longest.Expires) {
		l.longest = id
	}
	l.setDeadline(id.Expires)
}

func (l *Login) setDeadline(at time.Time) {
	if l.expiry != nil {
		l.expiry.Stop()
	}
	l.expiry = time.AfterFunc(time.Until(at), l.onDeadline)
}
