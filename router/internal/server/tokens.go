package server

import (
	"context"
	"errors"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/router/access"
	"sluice/router/control/cbs"
	"sluice/router/control/login"
	"sluice/router/control/measure"
	"sluice/router/control/oauth"
	"sluice/router/peer/admission"
)

// maxTokenFrame holds the largest token that a provider accepts, with its SASL framing.
const maxTokenFrame = 34 << 10

var (
	errTokenExpired  = amqp.Errorf(amqp.CondUnauthorizedAccess, "the token of this login has expired; log in again with a new one")
	errTokenRequired = amqp.Errorf(amqp.CondUnauthorizedAccess, "anonymous clients must first send a token to $cbs; do that, or use another SASL mechanism")

	errDelegatedAnonymous = amqp.Errorf(amqp.CondUnauthorizedAccess, "put-token does not work through an authServicePlugin; have the client use another SASL mechanism than ANONYMOUS")

	noRights = &access.Rights{By: "no token yet", Sources: new(access.Names), Targets: new(access.Names), ReadOnly: "until the client has sent its token"}
)

// A tokenNode is the $cbs node of one connection. It refuses all other links while a token is required.
type tokenNode struct {
	cbs.Node
	login *login.Login
}

func (n *tokenNode) Attach(r *admission.Request) bool {
	if n.Node.Attach(r) {
		return true
	}
	if !n.login.NeedsToken() {
		return false
	}
	r.Answer(nil, nil, errTokenRequired)
	return true
}

// tokenNode returns the $cbs node for a connection, or nil if its listener has no oauthProvider.
func (s *Server) tokenNode(c *connection) admission.Node {
	if c.tokens == nil {
		return nil
	}
	return &tokenNode{login: &c.login, Node: cbs.Node{
		Put:       func(ctx context.Context, token string) cbs.Status { return s.putToken(ctx, c, token) },
		Elsewhere: s.tell,
		Start:     s.Tasks.Go,
		Do:        func(f func(*transport.Conn)) { c.Driver.Do(f) },
	}}
}

// putToken answers a request at $cbs.
func (s *Server) putToken(ctx context.Context, c *connection, token string) cbs.Status {
	ctx, cancel := context.WithTimeout(ctx, driver.DefaultHandshakeTimeout)
	defer cancel()
	id, err := c.tokens.Verify(ctx, &c.login, token)
	if err == nil {
		err = s.useToken(c, id)
	}
	if err == nil {
		return cbs.Status{Code: cbs.Accepted, Text: "Accepted"}
	}
	c.throttled(s, "authentication failed").Warn().Str("user", c.Handler.UserName()).Str("because", err.Error()).Msg("a new token for the connection was refused")
	s.state.RecordRefusal(measure.Refusal{
		Kind: measure.LoginRefusal, User: c.Handler.UserName(), Host: c.Host, Rule: "oauthProvider", Reason: err.Error(),
	})
	if _, is := errors.AsType[*oauth.Refusal](err); is {
		return cbs.Status{Code: cbs.Unauthorized, Text: err.Error()}
	}
	return cbs.Status{Code: cbs.Unavailable, Text: err.Error()}
}

// useToken renews a login, or logs an anonymous client in.
func (s *Server) useToken(c *connection, id oauth.Identity) (err error) {
	c.regrouping.Lock()
	defer c.regrouping.Unlock()
	var first bool
	var refusal *amqp.Error
	c.Driver.Do(func(conn *transport.Conn) {
		if first, err = c.login.Put(id); first {
			refusal = s.changeUser(c, conn, id.User)
		}
	})
	event := "the token of the connection was renewed"
	switch {
	case err != nil:
		return err
	case refusal != nil:
		s.state.Expel(&c.Connection, refusal)
		return &oauth.Refusal{Why: refusal.Description}
	case first:
		s.state.Taken(id.User, c.Host)
		event = "the client has logged in with a token at $cbs"
	case c.guest != nil:
		c.guest.Regroup(id.Groups)
	}
	c.lines(s, "token renewed").Info().Str("user", id.User).Time("expires", id.Expires).Msg(event)
	return nil
}

// changeUser gives an open connection a new user, and applies the policy to it again. It is called under the connection's
// lock.
func (s *Server) changeUser(c *connection, conn *transport.Conn, user string) *amqp.Error {
	if c.guest != nil {
		c.guest.Close()
	}
	h := c.Handler
	c.guest = nil
	h.SetRights(noRights)
	h.Authenticated(conn, user, h.Mechanism)
	refusal := s.ask(c, h.Peer(), h, conn, conn.Remote())
	h.Review(conn, h.Rights)
	return refusal
}

// tokenDeadline runs when a token expires, or a required one is overdue.
func (s *Server) tokenDeadline(c *connection) {
	c.regrouping.Lock()
	defer c.regrouping.Unlock()
	var groups []string
	var valid bool
	cause := errTokenExpired
	c.Driver.Do(func(*transport.Conn) {
		if c.login.NeedsToken() {
			cause = errTokenRequired
		}
		groups, valid = c.login.Expire()
	})
	if !valid {
		s.state.Expel(&c.Connection, cause)
	} else if c.guest != nil {
		c.guest.Regroup(groups)
	}
}
