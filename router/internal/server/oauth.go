package server

import (
	"context"
	"crypto/tls"
	"errors"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/admission"
	"sluice/router/control/cbs"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/oauth"
	"sluice/router/control/service"
	"sluice/router/internal/login"
	"sluice/router/internal/store"
)

func (s *Server) newProvider(tx *store.Tx, step store.Step[config.OAuthProvider]) (any, error) {
	n := oauth.Network{Dial: s.Sockets.Dial}
	if p := profile(tx, step.New.Value.SSLProfile); p != nil {
		n.TLS = func(host string) *tls.Config { return p.Client(host, true) }
	}
	p, tokens := oauth.New(step.New.Value.Spec, n, s.tokens, s.logs.Logger(logging.Server)), new(login.Tokens)
	if step.Old != nil {
		tokens = step.Old.Live.(*login.Tokens)
		p.Inherit(tokens.Load()) // the issuer may be unreachable now
	}
	tx.OnCommit(func() {
		tokens.Store(p)
		s.Tasks.start(step.New, p.Run)
	})
	return tokens, nil
}

func (s *Server) stopProvider(e *store.Entity[config.OAuthProvider]) {
	if s.Tasks.cancel(e); s.Store.Providers.Get(e.ID) == nil {
		e.Live.(*login.Tokens).Store(nil)
	}
}

var errTokenExpired = amqp.Errorf(amqp.CondUnauthorizedAccess, "the token of this login has expired; log in again with a new one")

// tokenNode is where the client of a connection renews its token; nil if it has none.
func (s *Server) tokenNode(c *connection) admission.Node {
	if c.tokens == nil {
		return nil
	}
	return &cbs.Node{
		Put:       func(ctx context.Context, token string) cbs.Status { return s.renewToken(ctx, c, token) },
		Elsewhere: s.tell,
		Start:     s.Tasks.Go,
		Do:        func(f func(*transport.Conn)) { c.Driver.Do(f) },
	}
}

// renewToken lets a connection go on until a new token expires, if that is for the same user.
func (s *Server) renewToken(ctx context.Context, c *connection, token string) cbs.Status {
	ctx, cancel := context.WithTimeout(ctx, driver.DefaultHandshakeTimeout)
	defer cancel()
	refuse := func(code int32, why string) cbs.Status {
		log := c.Log.Sample(s.logs.Throttle(logging.Server, "authentication failed"))
		log.Warn().Str("user", c.Handler.User).Str("because", why).Msg("a new token for the connection was refused")
		return cbs.Status{Code: code, Text: why}
	}
	id, err := c.tokens.Renew(ctx, &c.login, token)
	if refusal, is := errors.AsType[*oauth.Refusal](err); is {
		return refuse(cbs.Unauthorized, refusal.Why)
	} else if err != nil {
		return refuse(cbs.Unavailable, err.Error())
	}
	c.Driver.Do(func(*transport.Conn) { c.login.Extend(id.Expires) })
	if c.guest != nil {
		c.guest.Regroup(id.Groups)
	}
	log := c.lines(s, "token renewed")
	log.Info().Str("user", id.User).Time("expires", id.Expires).Msg("the token of the connection was renewed")
	return cbs.Status{Code: cbs.Accepted, Text: "Accepted"}
}

// tell sends a message to an address that a client receives from, as an ordinary client would.
func (s *Server) tell(ctx context.Context, to string, message []byte) {
	ctx, cancel := context.WithTimeout(ctx, driver.DefaultHandshakeTimeout)
	defer cancel()
	client, err := service.Dial(ctx, address.CBS, s.ServeManagement)
	if err != nil {
		return
	}
	defer client.Close()
	sender, err := client.Sender(ctx, to, int64(2*len(message)+1024))
	if err != nil {
		return
	}
	sent := make(chan struct{})
	if sender.Send(message, true, func(messaging.DeliveryState) { close(sent) }) == nil {
		select {
		case <-sent:
		case <-ctx.Done(): // the client gives no credit
		}
	}
}
